import CairnKit

/// Notifies people of changes to online access that the ledger's notices do not cover.
extension AccountHandler {
    enum AccessChange {
        case given, ended

        var sentence: String {
            switch self {
            case .given: localized("Staff gave you or a guardian online access to your record.")
            case .ended: localized("Staff ended your online access to a record.")
            }
        }
    }

    func notify(_ recipient: JSONView?, _ change: AccessChange, account: Identifier) async throws {
        try await services[Invitations.self].notify(recipient, change, account: account)
    }
}

extension Invitations {
    /// Does nothing without a mail server or an address. Staff see a failure, and can call instead.
    ///
    /// - Parameters:
    ///   - recipient: a Patient or RelatedPerson.
    ///   - account: the one that changed.
    func notify(_ recipient: JSONView?, _ change: AccountHandler.AccessChange, account: Identifier)
        async throws
    {
        guard let server = try permittedServer,
            let recipient, let address = recipient.email.flatMap({ MailAddress($0) })
        else { return }
        do {
            let member = try access.state.member(access.member)?.description_p.name ?? ""
            let language =
                try await language(of: recipient, account)
                ?? Language.current.base
            let (subject, lines) = Language.$current.withValue(language) {
                let advice = localized("If you did not expect this, tell the privacy officer.")
                return (localized("Online access at \(member)"), [change.sentence, advice])
            }
            try await server.send(
                to: address, subject: subject, lines,
                date: HTTPDate.format(Int64(clamping: access.clock())), id: "\(Identifier.random())"
            )
        } catch {
            throw NodeError(
                .unavailable, translatable("the change is saved, but its email was not sent"),
                hint: translatable("tell the person yourself"))
        }
    }
}

extension Invitations: MailLanguageSource {
    func mailLanguage(of person: Identifier) async throws -> String? {
        var own = try await records.introduction("Patient", of: person)
        if own == nil { own = try await records.introduction("RelatedPerson", of: person) }
        return try await language(of: own?.parsed(), person)?.rawValue
    }

    /// The language on record, else the one in which an invitation was accepted.
    fileprivate func language(of recipient: JSONView?, _ account: Identifier) async throws
        -> Language?
    {
        let spoken = recipient?.items("communication") ?? []
        var tags = (spoken.filter { $0["preferred"]?.bool == true } + spoken).map {
            $0["language"]?.code
        }
        for person in (recipient?.identifiers ?? []).compactMap(\.person) + [account] {
            tags.append(try await store.get("\(person)")?.value.language)
        }
        return tags.compactMap { $0?.prefix { $0 != "-" }.lowercased() }
            .compactMap(Language.init(rawValue:)).first
    }
}
