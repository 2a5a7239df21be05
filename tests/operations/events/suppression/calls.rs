//! The calls that list, import and export entries.

use super::*;

const FILE: &str = "address,client,reason,created_at,provider,message_id,code,detail
a@example.net,,BOUNCE,2026-01-01T00:00:00Z,first,,550 5.1.1,\"unknown, sorry\"
a@example.net,shop,COMPLAINT,2026-02-01T00:00:00Z,,,,
b@sub.example.net,other,MANUAL,2026-03-01T00:00:00Z,,,,'=1+1
";

fn import(file: &str) -> pb::ImportSuppressionsRequest {
    pb::ImportSuppressionsRequest { csv: file.to_owned().into(), ..Default::default() }
}

/// The clients of the matching entries, read in pages of one.
async fn clients(app: &TestApp, change: fn(&mut pb::SuppressionFilter)) -> Result<Vec<String>, tonic::Status> {
    let (mut request, mut clients) = (pb::ListSuppressionsRequest { page_size: 1, ..Default::default() }, Vec::new());
    change(request.filter.insert(pb::SuppressionFilter::default()));
    loop {
        let page = operator(app).list_suppressions(request.clone()).await?.into_inner();
        clients.extend(page.suppressions.into_iter().map(|entry| entry.client));
        if page.next_page_token.is_empty() {
            return Ok(clients);
        }
        request.page_token = page.next_page_token;
    }
}

#[tokio::test]
async fn imported_entries_are_exported_filtered_and_removed() {
    let (_gateway, app) = service(Setup::new()).await;
    for (dry_run, added) in [(true, 0), (false, 3), (false, 0)] {
        let request = pb::ImportSuppressionsRequest { dry_run, ..import(FILE) };
        let answer = operator(&app).import_suppressions(request).await.unwrap().into_inner();
        assert_eq!((answer.found, answer.added), (3, added));
    }
    let export = operator(&app).export_suppressions(pb::ExportSuppressionsRequest::default()).await.unwrap();
    assert_eq!(export.into_inner().csv, FILE);

    assert_eq!(clients(&app, |f| f.address = "A@example.net".into()).await.unwrap(), ["", "shop"]);
    assert_eq!(clients(&app, |f| f.domain = "Example.net".into()).await.unwrap(), ["", "shop"]);
    assert_eq!(clients(&app, |f| f.client = "other".into()).await.unwrap(), ["", "other"]);
    assert_eq!(clients(&app, |f| f.set_reason(pb::SuppressionReason::Complaint)).await.unwrap(), ["shop"]);
    let recent = clients(&app, |f| f.created_after = "2026-02-01T00:00:00Z".parse().ok()).await;
    assert_eq!(recent.unwrap(), ["shop", "other"]);

    let (address, client) = ("a@example.net".into(), "shop".into());
    let of_shop = pb::RemoveSuppressionRequest { address, client, ..Default::default() };
    operator(&app).remove_suppression(of_shop).await.unwrap();
    assert_eq!(clients(&app, |_| {}).await.unwrap(), ["", "other"]);
    app.finish().await;
}

#[tokio::test]
async fn an_invalid_request_names_its_field_and_changes_nothing() {
    let (_gateway, app) = service(Setup::new()).await;
    let mut calls = operator(&app);
    let file = import("email\na@example.net\nnobody\n");
    let page = pb::ListSuppressionsRequest { page_token: "LwA".into(), ..Default::default() };
    let note = pb::AddSuppressionRequest { address: ADA.into(), detail: "\0".into(), ..Default::default() };
    for (error, expected) in [
        (calls.import_suppressions(file.clone()).await.unwrap_err(), "csv: line 3, column 1: the address has no"),
        (calls.import_suppressions(import(&"a".repeat(5 << 20))).await.unwrap_err(), "csv: is larger"),
        (calls.list_suppressions(page).await.unwrap_err(), "page_token: "),
        (calls.add_suppression(note).await.unwrap_err(), "detail: "),
        (calls.remove_suppression(pb::RemoveSuppressionRequest::default()).await.unwrap_err(), "address: is empty"),
        (clients(&app, |f| f.domain = "%.net".into()).await.unwrap_err(), "filter.domain: "),
        (clients(&app, |f| f.reason = 9).await.unwrap_err(), "filter.reason: "),
    ] {
        assert!(error.code() == tonic::Code::InvalidArgument && error.message().contains(expected), "{error:?}");
    }
    assert_eq!(entries(&app).await, []);
    let answer = calls.import_suppressions(pb::ImportSuppressionsRequest { skip_invalid: true, ..file }).await.unwrap();
    assert_eq!((answer.get_ref().added, answer.get_ref().invalid), (1, 1));
    app.finish().await;
}
