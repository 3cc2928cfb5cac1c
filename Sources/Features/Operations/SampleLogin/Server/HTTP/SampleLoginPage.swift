package import CairnKit

extension SampleLoginFeature: PageContributor, LogInPageContributor {
    package static let assets = [
        "sample.js": Asset.File(PackageResources.sample_js, Asset.script),
        "sample.css": Asset.File(PackageResources.sample_css, "text/css; charset=utf-8"),
    ]

    package static func logInSection(for head: HTTPRequest, _ handlers: Handlers) -> PageSection? {
        // A damaged list must not hide the other ways to log in. `/console/sample` reports it.
        let all = FailureLog.attempt("reading sample logins") {
            try self.logins(for: head, handlers)
        }
        let progress = FailureLog.attempt("reading the demo's progress") {
            try self.progress(for: head, handlers)
        }
        guard let logins = all, !logins.isEmpty || progress != nil else { return nil }
        let clinic = FailureLog.attempt("reading the sample link") {
            try SampleLink.read(fromDirectory: handlers.node.configuration.directory.path)
        }
        return { html in
            html.styleSheet("sample.css")
            html.script("sample.js")
            html.element(
                "p",
                localized(
                    """
                    This is a demo, and everyone in it is invented. Choose a person to log in \
                    as, and log out to choose another.
                    """))
            html.element("p", [("id", "sample-link")]) { html in
                guard let clinic, progress == nil else { return }
                let base = if case .remote(let url) = clinic { url } else { "" }
                html.link(
                    localized("Cut the clinic's link, and see it work offline"),
                    base + SampleLink.path)
            }
            html.element("div", [("id", "sample-progress"), ("role", "status"), ("lang", "en")]) {
                if let progress { show(progress, &$0) }
            }
            html.element("ul", [("class", "sample-people")]) { html in
                for login in logins { html.element("li") { link(login, &$0) } }
            }
        }
    }

    private static func show(_ progress: SampleProgress, _ html: inout HTML) {
        html.element("label") { html in
            html.text(
                "Step \(progress.step) of \(progress.stepCount): \(progress.activity). "
                    + "People, records and tasks are still being added.")
            html.element(
                "progress", [("value", "\(progress.step - 1)"), ("max", "\(progress.stepCount)")],
                "")
        }
    }

    private static func link(_ login: LoginChoice, _ html: inout HTML) {
        var page = ""
        if case .remote(let url) = login.account { page = url + path }
        html.element("a", [("href", "\(page)#as=\(login.label)")]) { html in
            html.element("strong", login.name)
            html.element("span", [("class", "quiet"), ("lang", "en")], login.title)
            html.element("span", [("lang", "en"), ("dir", "auto")], login.suggestion)
        }
        // Text inside a link cannot be selected with the mouse.
        if let code = login.code { html.element("code", code) }
    }
}
