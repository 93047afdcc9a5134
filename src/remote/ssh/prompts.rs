//! Logs in with answers from the user. A password is asked once for all hosts of a user, and only one host tries it until it
//! is known to be right: a typing error must not lock a central account. Every other answer can be a one-time code, and is
//! never used twice.

use std::{collections::HashMap, time::Duration};

use russh::{
    MethodKind,
    client::{AuthResult, KeyboardInteractiveAuthResponse as Interactive},
};
use secrecy::{ExposeSecret as _, SecretString};
use tokio::{sync::OwnedMutexGuard, time::timeout};

use super::auth::{Login, STEP, Stop};
use crate::remote::locked;

/// Maximum number of attempts to answer a prompt.
const ANSWERS: usize = 3;
/// Maximum number of requests in one keyboard-interactive exchange.
const MAX_EXCHANGES: usize = 16;
/// Deadline for the host after an answer: it may wait until the user confirms on a phone.
const CONFIRMED: Duration = Duration::from_mins(2);

/// Last login password of each group of hosts.
pub(super) type Passwords = HashMap<String, Password>;

#[derive(Clone)]
pub(super) struct Password {
    text: SecretString,
    /// A host has accepted it.
    is_right: bool,
}

/// Answers in one login.
#[derive(Default)]
pub(super) struct Answers {
    /// Locked while this host tries a new password.
    turn: Option<OwnedMutexGuard<Passwords>>,
    refused: Vec<SecretString>,
    /// Another login would need the user again.
    pub one_time: bool,
}

/// One attempt with a method.
#[derive(Default)]
struct Exchange {
    password: Option<SecretString>,
    /// The user was asked.
    typed: bool,
    /// A prompt got no answer.
    unanswered: bool,
}

/// Whether the answer to this prompt stays valid.
pub(super) fn is_password(prompt: &str) -> bool {
    let prompt = prompt.to_lowercase();
    // Names of users and hosts can contain any word.
    let words = prompt.split_whitespace().filter(|word| !word.contains('@')).collect::<Vec<_>>().join(" ");
    let has = |all: &[&str]| all.iter().any(|word| words.contains(word));
    has(&["password", "first factor", "密码"])
        && !has(&[
            "one-time",
            "one time",
            "otp",
            "oath",
            "token",
            "code",
            "second",
            "new ",
            "动态",
            "验证码",
            "一次",
            "新",
        ])
}

impl Login<'_> {
    /// Returns the result of [`Self::judge`].
    pub async fn ask(&mut self, method: MethodKind) -> Result<Option<bool>, Stop> {
        let by_password = method == MethodKind::Password;
        let (none, wrong) = if by_password {
            (trs!("password: none entered"), trs!("password: wrong"))
        } else {
            (trs!("keyboard-interactive: no answer entered"), trs!("keyboard-interactive: wrong answers"))
        };
        let mut typed = 0;
        while typed < ANSWERS && self.remaining.contains(&method) {
            let mut exchange = Exchange::default();
            let judged = if by_password {
                self.password(&mut exchange).await?
            } else {
                self.conversation(&mut exchange).await?
            };
            self.asked = false;
            let had_prompt = exchange.typed || exchange.password.is_some();
            if let Some(password) = exchange.password {
                self.note(password, judged.is_some());
            }
            // sshd without PAM offers keyboard-interactive, but refuses it without a prompt.
            if judged.is_some() || !had_prompt {
                return Ok(judged);
            }
            if exchange.unanswered {
                self.tried.push(none.into());
                self.unanswered = true;
                return Ok(None);
            }
            typed += usize::from(exchange.typed);
        }
        self.tried.push(wrong.into());
        self.unanswered = true;
        Ok(None)
    }

    /// Records the host's verdict on a password.
    fn note(&mut self, text: SecretString, is_right: bool) {
        let (scope, _) = self.endpoint.password_question(self.shared, self.to, "");
        *locked(&self.endpoint.password) = is_right.then(|| text.clone());
        if is_right {
            if let Some(mut all) = self.answers.turn.take() {
                all.insert(scope, Password { text, is_right });
            }
        } else {
            if let Some(all) = &mut self.answers.turn {
                all.remove(&scope);
            }
            self.answers.refused.push(text);
        }
    }

    /// Runs one exchange of prompts and answers.
    async fn conversation(&mut self, exchange: &mut Exchange) -> Result<Option<bool>, Stop> {
        let start = self.handle.authenticate_keyboard_interactive_start(self.to.user.clone(), None::<String>);
        let mut reply = timeout(STEP, start).await;
        for _ in 0..MAX_EXCHANGES {
            let result = match reply {
                Ok(Ok(Interactive::InfoRequest { prompts, instructions, .. })) => {
                    // Every request needs a reply, even if it has no prompts or the user does not answer.
                    let mut answers = Vec::with_capacity(prompts.len());
                    for prompt in prompts {
                        let answer = self.answer(&prompt.prompt, &instructions, exchange).await;
                        answers.push(answer.map(|a| a.expose_secret().to_owned()).unwrap_or_default());
                    }
                    reply = timeout(CONFIRMED, self.handle.authenticate_keyboard_interactive_respond(answers)).await;
                    continue;
                }
                Ok(Ok(Interactive::Success)) => Ok(Ok(AuthResult::Success)),
                Ok(Ok(Interactive::Failure { remaining_methods, partial_success })) => {
                    Ok(Ok(AuthResult::Failure { remaining_methods, partial_success }))
                }
                Ok(Err(e)) => Ok(Err(e)),
                Err(late) => Err(late),
            };
            return self.judge(result);
        }
        Ok(None)
    }

    /// The same for a password prompt.
    async fn password(&mut self, exchange: &mut Exchange) -> Result<Option<bool>, Stop> {
        let Some(password) = self.answer("password:", "", exchange).await else { return Ok(None) };
        let user = self.to.user.clone();
        let result = timeout(CONFIRMED, self.handle.authenticate_password(user, password.expose_secret())).await;
        self.judge(result)
    }

    async fn answer(&mut self, prompt: &str, instructions: &str, exchange: &mut Exchange) -> Option<SecretString> {
        if exchange.unanswered {
            return None;
        }
        let text = format!("{instructions} {prompt}").split_whitespace().collect::<Vec<_>>().join(" ");
        let answer = if is_password(prompt) && exchange.password.is_none() {
            exchange.password = self.shared_password(&text, &mut exchange.typed).await;
            exchange.password.clone()
        } else {
            (self.asked, self.answers.one_time, exchange.typed) = (true, true, true);
            self.shared.questions.secret(&format!("{}@{}: {text}", self.to.user, self.endpoint.name)).await
        };
        exchange.unanswered = answer.is_none();
        answer
    }

    /// Returns a known password that this host has not refused, or asks. Remembers the answer immediately, because the host
    /// may close the connection before it gets it.
    async fn shared_password(&mut self, prompt: &str, typed: &mut bool) -> Option<SecretString> {
        let own = locked(&self.endpoint.password).clone();
        if own.is_some() {
            return own;
        }
        // The user may be typing for another host.
        self.asked = true;
        let mut all = match self.answers.turn.take() {
            Some(all) => all,
            None => self.shared.env.entered.logins.clone().lock_owned().await,
        };
        let (scope, prompt) = self.endpoint.password_question(self.shared, self.to, prompt);
        let refused = &self.answers.refused;
        let is_new = |known: &&Password| refused.iter().all(|old| old.expose_secret() != known.text.expose_secret());
        let password = match all.get(&scope).filter(is_new).cloned() {
            Some(known) => known,
            None => {
                *typed = true;
                Password { text: self.shared.questions.secret(&prompt).await?, is_right: false }
            }
        };
        if !password.is_right {
            all.insert(scope, password.clone());
            self.answers.turn = Some(all);
        }
        Some(password.text)
    }
}

#[cfg(test)]
mod tests {
    use super::is_password;

    #[test]
    fn only_passwords_are_kept() {
        for prompt in
            ["Password: ", "ann@codeserver's password: ", "(ann@m1) LDAP Password:", "First Factor:", "密码："]
        {
            assert!(is_password(prompt), "{prompt}");
        }
        for prompt in [
            "Verification code:",
            "One-time password (OATH) for `ann':",
            "Password & OTP:",
            "New password:",
            "动态密码：",
        ] {
            assert!(!is_password(prompt), "{prompt}");
        }
    }
}
