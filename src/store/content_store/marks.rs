//! Detects databases that share a folder of the content store, as a clone does with its original. For each database,
//! Postrider writes marks, which are empty objects named `PREFIX/OUTBOX/marks/UUID`. `PREFIX` is the setting `prefix`,
//! and `OUTBOX` is the ID of the outbox. A mark that a database does not know shows that another database uses the
//! folder.

use std::time::Duration;

use object_store::{PutPayload, path::Path};
use uuid::Uuid;

use super::{ContentStore, RequestError, uuid_in_filename};

/// A mark in the folder.
pub(crate) struct Mark {
    pub id: Uuid,
    /// How much older it is than the newest mark. The timestamps come from the store, so a wrong database clock has no
    /// effect.
    pub age: Duration,
}

impl ContentStore {
    pub(crate) async fn write_mark(&self, id: Uuid) -> Result<(), RequestError> {
        self.bucket.write(&self.path_of_mark(id), PutPayload::new()).await.map(drop)
    }

    /// The marks of all databases.
    pub(crate) async fn marks(&self) -> Result<Vec<Mark>, RequestError> {
        let folder = self.folder_of_marks();
        let mut files = Vec::new();
        let mut cursor = None;
        loop {
            let (page, next_cursor) = self.bucket.files(&folder, cursor.as_ref()).await?;
            files.extend(page);
            cursor = next_cursor;
            if cursor.is_none() {
                break;
            }
        }

        let newest = files.iter().map(|file| file.last_modified).max().unwrap_or_default();
        let mut marks = Vec::new();
        for file in &files {
            let Some(id) = uuid_in_filename(&file.location) else { continue };
            let age = (newest - file.last_modified).to_std().unwrap_or_default();
            marks.push(Mark { id, age });
        }
        Ok(marks)
    }

    pub(crate) async fn delete_marks(&self, marks: &[Mark]) -> Result<(), RequestError> {
        self.bucket.delete(marks.iter().map(|mark| self.path_of_mark(mark.id)).collect()).await
    }

    fn folder_of_marks(&self) -> Path {
        self.folder().join("marks")
    }

    fn path_of_mark(&self, id: Uuid) -> Path {
        self.folder_of_marks().join(id.to_string())
    }
}
