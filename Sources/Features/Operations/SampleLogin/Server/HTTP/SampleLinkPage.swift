import CairnKit

/// GET and POST /console/sample/link
struct SampleLinkHandler: RouteHandler {
    let context: RouteContext

    /// How long a POST waits for the node to notice, so that the next page shows it.
    private static let noticeMax = Duration.seconds(10)
    private static let steps = [
        "Cut the link. The clinic's connections to all other members close.",
        "As the clinic's doctor, register a patient, write a note or prescribe.",
        "Look at the chart: new records have a hollow mark and no proof yet.",
        "Restore the link, and verify them.",
    ]

    private var directory: String { node.configuration.directory.path }

    func switchLink() async throws -> Response {
        try requireNoQuery()
        guard try !SampleLoginFeature.logins(for: call.head, handlers).isEmpty,
            let link = try SampleLink.read(fromDirectory: directory),
            [.connected, .cut].contains(link)
        else {
            throw NodeError(
                .notFound, "only the clinic of `cairn demo` has a link to cut, on its own machine")
        }
        guard call.head.method == .post else { return await show(isCut: link == .cut) }
        guard call.isSameOrigin else {
            throw NodeError(.forbidden, "the link cannot be switched from another site")
        }
        let wanted = try await FormValues(call)["link"] ?? ""
        guard let next = ["cut": SampleLink.cut, "connected": .connected][wanted] else {
            throw NodeError(.badRequest, "link must be cut or connected")
        }
        try next.write(toDirectory: directory)
        let end = ContinuousClock.now + Self.noticeMax
        while (node.outbox.status.offlineSinceMs == nil) == (next == .cut), .now < end {
            try await Task.sleep(for: .milliseconds(50))
        }
        return .saved(next: SampleLink.path)
    }

    private func show(isCut: Bool) async -> Response {
        await page(title: "The clinic's link is \(isCut ? "cut" : "connected")", kind: "form") {
            html in
            html.paragraph("A site keeps working when its network is down.", style: "lead")
            html.styleSheet("sample.css")
            html.element("ol", [("class", "sample-steps")]) {
                for step in Self.steps { $0.element("li", step) }
            }
            html.element("div", [("class", "buttons")]) { html in
                html.postButton(
                    isCut ? "Restore the link" : "Cut the link", action: SampleLink.path,
                    values: ["link": isCut ? "connected" : "cut"], isPrimary: true)
                let logIn = SampleLoginFeature.path + "#as=clinic-doctor"
                html.element(
                    "a", [("href", logIn), ("target", "_blank")], "Open the clinic in a new tab")
            }
        }
    }
}
