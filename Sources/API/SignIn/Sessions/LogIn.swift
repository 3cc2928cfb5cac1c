import AccessPolicy
package import ConsoleKit
import FHIR
import FeatureKit
package import HTTPKit
import HTTPTypes
package import Hummingbird
import Identity
package import LedgerCore
import LedgerRuntime
import Localization
package import NodeSupport
import RecordStore

/// Links, sessions and the start page.
extension SignInHandler {
    /// POST /console/links: a one-time link for oneself; in a sample network an administrator makes
    /// them for others too.
    func makeLink() async throws -> Response {
        try requireNoQuery()
        let caller = try caller
        let whom = try await call.body.collect(limitBytes: GatewayLimits.tokenBodyBytesMax) {
            try LinkRequest(body: $0).person
        }
        let person = try linked(whom ?? caller.person, by: caller)
        let token: String
        do {
            token = try handlers.sessions.makeLink(
                for: person, by: person == caller.person ? caller.key : nil, nowMs: clock())
        } catch {
            throw NodeError(.busy, "too many unused log-in links", hint: "try again soon")
        }
        // Behind the #: browsers send it to no server, and no proxy logs it.
        return try .json(
            encoding: LogInLink(
                person: person, path: "/#login=\(token)",
                expiresInSeconds: Int(Sessions.linkLifetimeMs / 1_000)))
    }

    /// Checks whom a caller may create a link for. A link for somebody else allows impersonating
    /// them unnoticed, so only sample networks permit it.
    private func linked(_ person: Identifier, by caller: Caller) throws -> Identifier {
        guard person == caller.person || node.identity.genesis.body.parameters.sample else {
            throw NodeError(
                .forbidden, "log-in links for other people are available only in sample networks",
                hint: "let them run `cairn link` with their own wallet")
        }
        guard person == caller.person || caller.holds(.administrator) else {
            throw NodeError(
                .forbidden, "only an administrator can create a log-in link for a sample person",
                hint: "use an administrator's wallet")
        }
        guard let found = try node.people.person(person) else {
            throw NodeError(.notFound, "no person with this id is on the ledger")
        }
        guard found.member == node.identity.member, caller.member == found.member else {
            throw NodeError(
                .forbidden, "this person belongs to another member",
                hint: "make the link at a node of that member")
        }
        return found.id
    }

    /// POST /console/session: uses a link up.
    func openSession() async throws -> Response {
        try requireNoQuery()
        guard call.isSameOrigin else {
            throw NodeError(
                .forbidden, "a session cannot be started from another site",
                hint: "open the log-in link directly")
        }
        let token = try await call.body.collect(limitBytes: GatewayLimits.tokenBodyBytesMax) {
            try LinkRequest.token(body: $0)
        }
        do {
            let (secret, session) = try handlers.sessions.begin(link: token, nowMs: clock())
            guard let person = try node.people.person(session.person),
                person.canAct(atMs: clock(), by: session.key)
            else {
                handlers.sessions.end(session)
                throw SessionProblem.unknownLink
            }
            return Response.empty(
                .noContent,
                headers: [.setCookie: handlers.cookie.set(secret, isSecure: call.isSecure)])
        } catch SessionProblem.busy {
            throw NodeError(.busy, "too many sessions are open", hint: "try again later")
        } catch is SessionProblem {
            throw NodeError(
                .unauthorized,
                "this log-in link was used already, is older than ten minutes, or is for "
                    + "another node",
                hint: "make a new one with cairn link")
        }
    }

    /// DELETE /console/session: ends the session by which it is asked.
    func closeSession() throws -> Response {
        try requireNoQuery()
        if let session = call.session { handlers.sessions.end(session) }
        return Response.empty(
            .noContent, headers: [.setCookie: handlers.cookie.removal(isSecure: call.isSecure)])
    }
}

extension Handlers {
    /// Starts a session for an authenticated person, and returns its secret.
    ///
    /// - Parameter key: the key that they authenticated with, if any.
    package func beginSession(of person: Identifier, by key: Digest? = nil) throws -> String {
        do {
            let link = try sessions.makeLink(for: person, by: key, nowMs: clock())
            return try sessions.begin(link: link, nowMs: clock()).secret
        } catch {
            throw NodeError(.busy, "too many sessions are open", hint: "try again later")
        }
    }

    /// GET /: where a person of each role begins; the log-in page for everyone else.
    package func home(_ call: Call) async throws -> Response {
        guard let caller = call.caller else {
            return LogInPage.answer(
                network: node.identity.genesis.body.name,
                problem: authenticator.leftAlone(call.head), accountLink: accountLink(),
                sections: logInSections(for: call.head))
        }
        let hasHome =
            caller.member == node.identity.member && !caller.roles.isEmpty
            && node.sealedReads(for: caller) == nil && node.access.hold(on: caller.person) == nil
        return hasHome ? Response.redirect("/home") : try await startingPlace(call)
    }

    /// Where somebody starts whose home page has nothing to show, or is closed to them.
    package func startingPlace(_ call: Call) async throws -> Response {
        let caller = try call.requireCaller()
        let isHere = caller.member == node.identity.member
        if isHere, caller.roles.contains(where: Permissions.authors.contains) {
            return Response.redirect("/patients")
        }
        if isHere, caller.holds(.guardian), let wards = try await wards(call) { return wards }
        if isHere, caller.holds(.patient) {
            let own = try records.patients(ofPerson: caller.person)
            // A patient who was registered twice has records under each registration.
            if own.count > 1, let all = try await wards(call) { return all }
            if let first = own.first { return Response.redirect("/patients/\(first.fhirID)") }
        }
        return Response.redirect("/network")
    }

    /// A list of, or a redirect to, the patients whom the caller is or acts for; `nil` if there are
    /// none.
    private func wards(_ call: Call) async throws -> Response? {
        let found = try await found("", try reader(call)).versions
        guard let first = found.first else { return nil }
        guard found.count > 1 else { return Response.redirect("/patients/\(first.row.fhirID)") }
        let page = await RouteContext(self, call).page(
            title: localized("Whose records?"), kind: "find")
        return Response.page(
            page.html { html in
                html.element("h1", localized("Whose records?"))
                FindPage.list(&html, found, node.access)
            })
    }
}

/// The bodies of the log-in routes: JSON objects with one member, or none.
struct LinkRequest {
    /// For whom; `nil` for oneself.
    let person: Identifier?

    init(body: [UInt8]) throws {
        guard !body.isEmpty else {
            person = nil
            return
        }
        let root = try LinkRequest.object(body, only: "person", hint: "send {} or {\"person\": ID}")
        guard let value = root["person"] else {
            person = nil
            return
        }
        guard let id = value.string.flatMap({ Identifier(hex: $0) }) else {
            throw NodeError(
                .badRequest, "invalid person id", hint: "use 32 lowercase hex digits")
        }
        person = id
    }

    /// The secret of a link.
    static func token(body: [UInt8]) throws -> String {
        let hint = "send {\"token\": the text after #login= in the link}"
        let root = try object(body, only: "token", hint: hint)
        guard let token = root["token"]?.string, (1...64).contains(token.utf8.count) else {
            throw NodeError(.badRequest, "the body has no valid log-in token", hint: hint)
        }
        return token
    }

    private static func object(_ body: [UInt8], only name: String, hint: String) throws -> JSONView
    {
        guard let root = try? JSONDocument(input: body).root, root.kind == .object,
            root.members.allSatisfy({ $0.key.string == name })
        else {
            throw NodeError(
                .badRequest, "the body is not a JSON object with the expected field", hint: hint)
        }
        return root
    }
}

/// The page for unauthenticated visitors.
package enum LogInPage {
    /// - Parameters:
    ///   - accountLink: the single sign-on link.
    ///   - sections: other ways to log in.
    package static func answer(
        network: String, problem: NodeError? = nil, accountLink: String?,
        sections: [PageSection] = []
    ) -> Response {
        let page = ConsolePage(title: localized("Log in"), kind: "login", network: network)
        let html = page.html { html in
            html.element("section", [("class", "notice")]) { html in
                html.element("h1", localized("Welcome to \(network)"))
                for section in sections { section(&html) }
                html.element("p", [("id", "state"), ("role", "status")]) { html in
                    if let problem {
                        html.text(ConsolePage.sentence(localized(key: problem.message)) + " ")
                    }
                    html.text(localized("Log in with a passkey or a log-in link.") + " ")
                    html.text(localized("A link works once, within ten minutes."))
                }
                html.element("p") { html in
                    html.element(
                        "button", [("type", "button"), ("class", "first"), ("id", "passkey")],
                        localized("Log in with a passkey"))
                }
                if let accountLink {
                    html.element("p") { html in
                        html.element(
                            "a", [("href", accountLink)], localized("Log in with your work account")
                        )
                    }
                }
                writeHelp(&html)
            }
        }
        return Response.page(html, status: problem == nil ? .ok : .unauthorized)
    }

    private static func writeHelp(_ html: inout HTML) {
        html.paragraph(
            localized(
                """
                No account yet, or lost your passkey? Ask the staff to invite you or to restore \
                your access.
                """), style: "quiet")
        html.element("p", [("class", "quiet")]) { html in
            html.text(
                localized("With a wallet on this machine, this command creates a link:") + " ")
            html.element("code", "cairn link")
        }
        html.element("noscript") { $0.element("p", localized("Logging in needs JavaScript.")) }
    }
}

/// A link that starts a session once.
struct LogInLink: Codable, APIDescribed {
    static let schemaName: String? = "Link"
    let person: Identifier
    let path: String
    let expiresInSeconds: Int
}
