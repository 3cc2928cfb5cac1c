import ConsoleKit
import FeatureKit
package import HTTPKit
import HTTPTypes
package import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import Localization
import NodeSupport
import SignIn

/// Renders errors as console pages.
package enum ConsoleProblem {
    /// Whether a browser is requesting a page, and so should get HTML instead of JSON.
    static func isPage(_ request: Request, _ target: RequestTarget, _ routes: RouteTable)
        -> Bool
    {
        isPage(request, target, routes, isStart: false)
    }

    /// Whether a browser is requesting the start page, which shows the login form. Other
    /// unauthenticated clients get 401, as for any path.
    package static func isStartPage(
        _ request: Request, _ target: RequestTarget, _ routes: RouteTable
    ) -> Bool {
        isPage(request, target, routes, isStart: true)
    }

    private static func isPage(
        _ request: Request, _ target: RequestTarget, _ routes: RouteTable, isStart: Bool
    ) -> Bool {
        switch routes.match(request.method, path: target.path) {
        case .found(let route, _):
            guard isStart ? route.operation == "home" : route.traits.contains(.page) else {
                return false
            }
        case .unknown:
            // A mistyped URL gets a page, unless it is under an API prefix.
            let isOfPrograms = ["/fhir", "/directory", "/api", "/assets", "/peer", "/."].contains {
                target.path.hasPrefix($0)
            }
            guard !isStart, request.method == .get, !isOfPrograms else {
                return false
            }
        case .otherMethod: return false
        }
        let accept = request.headers[.accept].map(MediaRange.list) ?? []
        return accept.contains { $0.type == "text/html" }
    }

    /// The page in place of an answer that an API's client would get.
    ///
    /// - Parameter sections: other ways to get access.
    static func page(
        _ error: any Error, _ answer: Response, _ outcome: Authenticator.Outcome?,
        network: String, accountLink: String?, sections: [PageSection], requestID: String,
        nowMs: UInt64, notices: [PageSection]
    ) -> Response {
        let problem =
            error as? NodeError
            ?? NodeError(
                .damaged, "internal error (incident \(requestID))",
                hint: "report this incident ID to the node's operator")
        var response: Response
        if problem.code == .unauthorized {
            response = LogInPage.answer(
                network: network, problem: problem, accountLink: accountLink, sections: sections)
        } else {
            let page = ConsolePage(
                title: localized("Request failed"), kind: "problem",
                guardToken: outcome?.session?.guardToken,
                caller: outcome?.caller, network: network, nowMs: nowMs)
            let html = page.showing(notices).html { html in
                html.element("section", [("class", "notice")]) { html in
                    let text = ProblemText(problem)
                    html.element("h1", text.heading)
                    if let advice = text.advice { html.element("p", advice) }
                    if let english = text.english {
                        html.element("p", [("lang", "en"), ("dir", "ltr")], english)
                    }
                    if !sections.isEmpty, problem.code == .notFound {
                        html.element(
                            "p",
                            localized(
                                """
                                This message also appears if you are not allowed to \
                                see the records.
                                """))
                    }
                    html.element("p") {
                        $0.element("a", [("href", "/")], localized("Back to the home page"))
                    }
                }
                for section in sections { section(&html) }
            }
            response = Response.page(html, status: answer.status)
        }
        if let wait = answer.headers[.retryAfter] { response.headers[.retryAfter] = wait }
        return response
    }
}

extension Handlers {
    /// The sections of a refused patient page. They depend only on the URL, so they do not reveal
    /// whether the patient exists.
    private func refusalSections(at target: RequestTarget, for caller: Caller?) -> [PageSection] {
        guard case .found(let route, let arguments) = routes.match(.get, path: target.path),
            route.operation == "patientPage", let id = arguments.first
        else { return [] }
        return FailureLog.attempt("reading the sections of a refusal") {
            try sections(.refusedPatient(id: id), for: caller)
        } ?? []
    }

    /// An error's response as the console shows it: as a page if a browser asked for one, and in
    /// the reader's language. Other routes' responses are unchanged.
    package func consoleResponse(
        _ error: any Error, _ answer: Response, to request: Request, _ target: RequestTarget,
        _ outcome: Authenticator.Outcome?, requestID: String
    ) async -> Response {
        let traits: Endpoint.Traits? =
            if case .found(let route, _) = routes.match(request.method, path: target.path) {
                route.traits
            } else { nil }
        guard ConsoleProblem.isPage(request, target, routes) else {
            guard let traits, traits.contains(.translated), let error = error as? NodeError else {
                return answer
            }
            return await PageLanguage(request.head, traits: traits, caller: outcome?.caller).respond
            {
                Language.current == .english
                    ? answer : ProblemResponse.response(error.inPageLanguage, isFHIR: false)
            }
        }
        let isLogIn = answer.status == .unauthorized
        let language = PageLanguage(
            request.head, traits: traits?.union(.translatedForPatients) ?? .translated,
            caller: isLogIn ? nil : outcome?.caller)
        return await language.respond {
            ConsoleProblem.page(
                error, answer, outcome, network: node.identity.genesis.body.name,
                accountLink: accountLink(from: target),
                sections: isLogIn
                    ? logInSections(for: request.head)
                    : refusalSections(at: target, for: outcome?.caller),
                requestID: requestID, nowMs: clock(), notices: siteNotices(for: outcome?.caller))
        }
    }
}
