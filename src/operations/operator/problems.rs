//! Gives operators the list of problems.

use postrider_monitoring::problem::Problem;
use postrider_primitives::boxed;

use super::{Error, Operator};
use crate::{
    notice::NoticeSender,
    problems::{ChainFacts, Findings, ProblemFinder},
};

impl Operator {
    /// All problems of the cluster, whether email is going out, and the facts behind both.
    #[boxed]
    pub async fn findings(&self) -> Findings {
        self.problem_finder().find().await
    }

    /// See [`Findings::problems`].
    #[boxed]
    pub async fn problems(&self) -> Vec<Problem> {
        self.findings().await.problems
    }

    /// Returns the [facts of the findings](Findings::facts), and reads them again if they are missing.
    #[boxed]
    pub async fn chain_facts(&self, found: Option<ChainFacts>) -> Result<ChainFacts, Error> {
        match found {
            Some(facts) => Ok(facts),
            None => Ok(ChainFacts::read(&self.problem_finder()).await?),
        }
    }

    fn problem_finder(&self) -> ProblemFinder<'_> {
        ProblemFinder {
            store: &self.store,
            statuses: &self.statuses,
            backlog: &self.backlog,
            settings: self.settings(),
            process: self.process.get(),
            channels: self.notice_sender.as_ref().map(NoticeSender::channels).unwrap_or_default(),
            demotion_searches: &self.demotion_searches,
            read_failures: &self.read_failures,
        }
    }
}
