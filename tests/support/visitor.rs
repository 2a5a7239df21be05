//! Requests to the console without a browser: for headers, for forms that no page offers, and for the text of pages.

use reqwest::{Method, RequestBuilder, header::HeaderMap, redirect::Policy};
use url::form_urlencoded::Serializer;

use super::app::TestApp;

#[derive(Clone)]
pub struct Visitor {
    client: reqwest::Client,
    base: String,
    pub cookie: String,
    /// The token that it adds to forms.
    pub token: String,
}

#[derive(Debug)]
pub struct Answer {
    pub status: u16,
    pub headers: HeaderMap,
    pub body: String,
}

impl Visitor {
    /// Somebody who has opened the sign-in form.
    pub async fn new(app: &TestApp) -> Self {
        Self::of_console(url(app, "")).await
    }

    /// The same at the console with that URL.
    pub async fn of_console(base: String) -> Self {
        let client = reqwest::Client::builder().redirect(Policy::none()).build().unwrap();
        let visitor = Self { client, base, cookie: String::new(), token: String::new() };
        let form = visitor.get("sign-in").await;
        Self { cookie: form.cookie(), token: form.token(), ..visitor }
    }

    pub async fn signed_in(app: &TestApp, key: &str) -> Self {
        Self::new(app).await.sign_in(key).await
    }

    pub async fn sign_in(mut self, key: &str) -> Self {
        self.cookie = self.post("sign-in", &format!("key={key}")).await.cookie();
        self.token = self.get("lanes").await.token();
        self
    }

    /// The same visitor at another process.
    pub fn at(&self, app: &TestApp) -> Self {
        Self { base: url(app, ""), ..self.clone() }
    }

    /// The same visitor at the console with that URL.
    pub fn through(self, base: String) -> Self {
        Self { base, ..self }
    }

    pub fn request(&self, method: Method, page: &str) -> RequestBuilder {
        self.client.request(method, format!("{}{page}", self.base)).header("cookie", &self.cookie)
    }

    pub fn form(&self, page: &str, fields: &str) -> RequestBuilder {
        self.request(Method::POST, page).body(format!("token={}&{fields}", self.token))
    }

    pub async fn get(&self, page: &str) -> Answer {
        Answer::to(self.request(Method::GET, page)).await
    }

    pub async fn post(&self, page: &str, fields: &str) -> Answer {
        Answer::to(self.form(page, fields)).await
    }

    /// Submits a fresh form that tests providers.
    /// Opens the confirmation page of an action for this selection, and submits its form.
    pub async fn confirm(&self, page: &str, selection: &str) -> Answer {
        self.post(page, &self.get(&format!("{page}?{selection}")).await.hidden_fields()).await
    }

    pub async fn test_provider(&self, fields: &str) -> Answer {
        self.post("test-provider", &format!("{fields}&key={}", uuid::Uuid::now_v7())).await
    }

    pub async fn is_signed_in(&self) -> bool {
        let status = self.get("lanes").await.status;
        assert!([200, 303].contains(&status), "{status}");
        status == 200
    }
}

impl Answer {
    pub async fn to(request: RequestBuilder) -> Self {
        let answer = request.send().await.unwrap();
        Self { status: answer.status().as_u16(), headers: answer.headers().clone(), body: answer.text().await.unwrap() }
    }

    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| value.to_str().unwrap())
    }

    /// The body without its tags.
    pub fn text(&self) -> String {
        let texts = self.body.split('<').map(|part| part.split_once('>').map_or(part, |(_, text)| text));
        texts.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ")
    }

    #[track_caller]
    pub fn assert(&self, status: u16, text: &str) {
        assert!(self.status == status && self.text().contains(text), "{text}: {} {}", self.status, self.text());
    }

    pub fn cookie(&self) -> String {
        self.header("set-cookie").split_once(';').expect("a cookie").0.to_owned()
    }

    /// The hidden fields of the page without the token, encoded for `Visitor::post`.
    pub fn hidden_fields(&self) -> String {
        let fields = self.body.split(r#"type="hidden" name=""#).skip(1).map(|field| {
            let (name, rest) = field.split_once(r#"" value=""#).expect("a value");
            (name, rest.split('"').next().unwrap().replace("&amp;", "&"))
        });
        Serializer::new(String::new()).extend_pairs(fields.filter(|(name, _)| *name != "token")).finish()
    }

    fn token(&self) -> String {
        self.body.split_once(r#"name="token" value=""#).expect("a form").1.split('"').next().unwrap().to_owned()
    }
}

pub fn url(app: &TestApp, page: &str) -> String {
    format!("http://{}/console/{page}", app.web_address())
}
