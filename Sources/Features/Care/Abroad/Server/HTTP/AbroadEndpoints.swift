package import CairnKit

extension AbroadFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = routes + pages.joined()

    package static func prepare(_ handlers: Handlers) {
        let node = handlers.node
        node.services[PassService.self].owner.withLock { $0.node = node }
        node.services[VisitorService.self].owner.withLock { $0.node = node }
    }

    private static let patients = Permissions.Rule.roles([.patient, .guardian])
    private static let overseers = Permissions.Rule.roles([.patient, .guardian, .privacyOfficer])
    private static let clinicians = Permissions.Rule.roles([.practitioner, .nurse])
    private static let problems = [404, 409, 410, 413, 422, 429, 503, 507]

    private static let routes: [Endpoint] = [
        .json(
            AbroadRoutes.list, name: "listTravelPasses", permission: overseers,
            traits: [.onRecords], summary: "Your travel passes; for an officer, all copies abroad.",
            problems: problems
        ) { try await PassHandler($0).list() },
        .json(
            AbroadRoutes.issue, name: "issueTravelPass",
            permission: .rolesByOwnKey([.patient, .guardian]),
            traits: [.onRecords, .ownKeyInSession],
            summary: "Makes a pass. Its id is the first 16 bytes of the SHA-256 of nonce, "
                + "provider, days, patient (or nothing) and each class, joined by line feeds.",
            problems: problems
        ) { try await PassHandler($0).issue($1) },
        .json(
            AbroadRoutes.identify, name: "confirmTravelIdentity",
            permission: .rolesByOwnKey([.patient, .guardian]),
            traits: [.onRecords, .ownKeyInSession],
            summary: "Shows the provider for 15 minutes that the pass is yours.", problems: problems
        ) { try await PassHandler($0).identify($0.call.argument(0)) },
        .json(
            AbroadRoutes.withdraw, name: "withdrawTravelPass", permission: overseers,
            traits: [.onRecords], summary: "Ends a pass and recalls its copy.", problems: problems
        ) { try await PassHandler($0).withdraw($0.call.argument(0)) },
        .json(
            AbroadRoutes.receipt, name: "travelPassReceipt", permission: overseers,
            traits: [.onRecords], summary: "The erasure certificates of the copies abroad.",
            problems: problems
        ) { try await PassHandler($0).receipt() },
        .json(
            AbroadRoutes.admit, name: "admitVisitor", permission: clinicians, traits: [.onRecords],
            summary: "Accepts the code of a patient from another network.", problems: problems
        ) { try await VisitorHandler($0).admit($1.code) },
        .json(
            AbroadRoutes.read, name: "readVisitor", permission: clinicians, traits: [.onRecords],
            summary: "A visitor's current summary.", problems: problems
        ) { try await VisitorHandler($0).summary() },
        .json(
            AbroadRoutes.proof, name: "proveVisitorRecord", permission: clinicians,
            traits: [.onRecords], summary: "The proof of a summary's record, with its content.",
            problems: problems
        ) { try await VisitorHandler($0).proof() },
        .json(
            AbroadRoutes.note, name: "sendVisitNote", permission: clinicians, traits: [.onRecords],
            summary: "Files or corrects a note at a visitor's home.", problems: problems,
            bodyBytesMax: 8 * VisitNote.bytesMax
        ) { try await VisitorHandler($0).send($1) },
    ]

    private static let pages: [[Endpoint]] = [
        Endpoint.form(
            "/travel", name: "travelPage", permission: patients,
            summary: "Your travel passes, and notes from abroad."
        ) { try await PassHandler($0).travelPage() }.translated,
        Endpoint.form(
            "/visitors", name: "visitorsPage", permission: clinicians,
            summary: "Takes the code of a travel pass."
        ) { try await VisitorHandler($0).codePage() },
        Endpoint.form(
            "/visitors/{id}", name: "visitorPage", permission: clinicians,
            summary: "A visitor's summary, and a note for their home."
        ) { try await VisitorHandler($0).summaryPage() },
    ]
}
