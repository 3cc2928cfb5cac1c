package import CairnKit
import FoundationEssentials

/// Staff without a key at hand confirm an emergency by signing in anew where they have their
/// account.
extension EmergencyHandler {
    private var confirming: AwaitedConfirmations { services[AwaitedConfirmations.self] }

    /// POST /console/account: where they do that.
    func leaveToConfirm() async throws -> Response {
        try requireNoQuery()
        let person = try caller.person
        let (provider, back) = try handlers.requireProvider(call)
        guard provider.hasAccount(person) else {
            throw NodeError(
                .notFound, "you have no single sign-on account",
                hint: "confirm the access with a personal key")
        }
        let attempt = OpenIDAttempt()
        confirming.add(try await emergencyQuestion(), of: person, under: attempt.secret)
        let location = Handlers.place(of: attempt, at: provider, back, isAnew: true)
        let kept = handlers.cookie.away.setAway(
            attempt.secret, question: BreakGlassFeature.question, isSecure: call.isSecure)
        return try .json(encoding: SignInLocation(location: location), headers: [.setCookie: kept])
    }

    /// Opens what waits for somebody who comes back. Their session's cookie does not come along
    /// from another site: who they are, their provider has just said.
    func returnToEmergency(
        _ code: String, _ attempt: OpenIDAttempt, _ provider: OpenIDProvider,
        _ back: String
    ) async throws -> Response {
        guard let one = confirming.take(attempt.secret) else {
            handlers.logSignInFailure(
                "the break-glass confirmation has expired or was already used")
            throw NodeError(
                .badRequest,
                "this break-glass request was already confirmed, or took over ten minutes",
                hint: "search for the patient and request access again")
        }
        let (person, evidence) = try await handlers.signedIn(
            code, attempt, provider, back, since: one.start)
        guard person == one.person, let known = try node.people.person(person) else {
            handlers.logSignInFailure(
                "the break-glass confirmation came from another person's account")
            throw NodeError(
                .forbidden, "you signed in with another person's account",
                hint: "request access again and sign in with your own account")
        }
        let caller = Caller(
            person: person, member: known.member, roles: known.knownRoles, tier: .bound, key: nil,
            evidence: evidence)
        guard Permissions.mayBreakGlass(caller, home: node.identity.member) else {
            handlers.logSignInFailure(
                "the account's person \(person) may not use break-glass access")
            throw Handlers.strangeAccount
        }
        let encoder = JSONEncoder()
        encoder.outputFormatting = .withoutEscapingSlashes
        let answer = try await encoder.encode(grant(one.question, to: caller))
        let page = ConsolePage(
            title: "Emergency", kind: "login", network: node.identity.genesis.body.name)
        return Response.page(
            page.showing(handlers.siteNotices(for: nil)).html { html in
                html.element("section", [("class", "notice")]) { html in
                    html.element("h1", "Emergency")
                    html.element(
                        "p",
                        [
                            ("role", "status"),
                            ("data-opened", String(decoding: answer, as: UTF8.self)),
                        ], "Opening…")
                }
                html.script("opened.js")
            })
    }
}

/// Emergencies that people are away to confirm: of each the last one. So who is wanted stands in no
/// address, and not in the browser.
final class AwaitedConfirmations: Sendable {
    struct One: Sendable {
        let question: EmergencyQuestion
        let person: Identifier
        let start: ContinuousClock.Instant
    }

    /// By the digest of the browser's secret.
    private let all = Mutex<[Digest: One]>([:])
    /// As long as the browser keeps that.
    private static let lifetime = Duration.seconds(600)

    func add(_ question: EmergencyQuestion, of person: Identifier, under secret: String) {
        let one = One(question: question, person: person, start: .now)
        all.withLock { all in
            all = all.filter { _, other in
                other.person != person
                    && other.start.duration(to: one.start) < AwaitedConfirmations.lifetime
            }
            all[Digest.sha256(Array(secret.utf8))] = one
        }
    }

    /// The one that began with a secret, once.
    func take(_ secret: String) -> One? {
        let one = all.withLock { $0.removeValue(forKey: Digest.sha256(Array(secret.utf8))) }
        return one.flatMap {
            $0.start.duration(to: .now) < AwaitedConfirmations.lifetime ? $0 : nil
        }
    }
}

extension BreakGlassFeature: SignInConfirmation {
    /// What the browser keeps meanwhile in place of an application's question.
    package static let question = "emergency"

    package static func resume(
        _ call: Call, _ code: String, _ attempt: OpenIDAttempt, _ provider: OpenIDProvider,
        _ back: String, _ handlers: Handlers
    ) async throws -> Response {
        try await EmergencyHandler(RouteContext(handlers, call))
            .returnToEmergency(code, attempt, provider, back)
    }
}
