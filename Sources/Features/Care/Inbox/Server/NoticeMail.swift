import CairnKit

/// The text of every notification mail, in the current language. It says nothing of its cause.
package enum NoticeMail {
    /// The `Subject` header.
    package static var subject: String { localized("Look into your inbox") }

    /// The body.
    package static var lines: [String] {
        [
            localized("You have a new notification. Log in as usual and check your inbox."), "",
            localized("Email is not confidential, so this message has no details."),
            localized("It never contains a link: do not follow links in messages like this one."),
            "",
            localized("This address is in your record, or somebody subscribed with it."),
            localized("Whoever subscribed can delete the subscription."),
        ]
    }
}
