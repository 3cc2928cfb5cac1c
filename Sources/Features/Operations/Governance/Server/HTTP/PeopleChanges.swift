package import CairnKit

/// Changes to people, prepared for an administrator's signature.
extension PeopleHandler {
    /// GET and POST /people/new
    func enrolPerson() async throws -> Response {
        try requireNoQuery()
        let form = Form(
            "Enrol a person", action: call.path, fields: [nameField(""), try roleField(for: nil)],
            button: "Continue", cancel: "/people")
        return try await answer(form: form) { values in
            var random = SystemRandomNumberGenerator()
            let person = Identifier(using: &random)
            let name = values["name"] ?? ""
            let role = values["role"] ?? ""
            let enrol = PeopleCommand.enrol(
                person: person, member: node.identity.member, keys: [], roles: [role])
            let request = SignatureRequest(
                title: "Enrol a person", sentence: "Enrol \(name) as \(words([role])).",
                detail: "Next, send them an invitation link with which they create a passkey.",
                commands: [try command(enrol)],
                followUp: .init("/people/\(person)/name", fields: [("name", name)]),
                next: "/accounts/\(person)/invite", back: "/people")
            return try await signaturePage(request)
        }
    }

    /// GET and POST /people/{id}/name
    func namePerson() async throws -> Response {
        try requireNoQuery()
        let listed = try await listed()
        let form = Form(
            "Change name", action: call.path,
            fields: [
                nameField(await name(of: listed.person.id, isOwn: false) ?? listed.entry.name ?? "")
            ],
            cancel: listed.path)
        return try await answer(form: form) { values in
            try roster.change(listed.person.id) { $0.name = values["name"] }
            if try publishesNames { try await publish(values, of: listed.person.id) }
            return .saved(next: listed.path)
        }
    }

    /// Whether administrators write their staff's Practitioners. At a member without patients,
    /// nobody has a role that could, and access logs would name no officer.
    var publishesNames: Bool {
        get throws {
            try records.state.overlay.kind(of: node.identity.member)?.hasPatients == false
        }
    }

    private func publish(_ values: FormValues, of person: Identifier) async throws {
        let known = try await records.introduction("Practitioner", of: person)
        var members =
            try known.map {
                JSONObject(
                    copying: try $0.parsed(), without: ["id", "meta", "name", "resourceType"])
            }
            ?? JSONObject([
                "identifier": [JSONObject.identifier(Records.personSystem, "\(person)")],
                "active": true,
            ])
        members.add("name", [JSONObject(["text": values["name"]])])
        let entry = JSONObject.putting(
            "Practitioner", id: known?.row.fhirID ?? "\(person)", members)
        // Without a reader: the administrator's role reads no records, not even this one.
        let request = WriteRequest(
            caller: try caller, idempotencyKey: values.idempotencyKey, base: call.serverBase,
            reader: nil)
        _ = try await BundleProcessor(records, request).process(
            JSONObject.transaction([entry]).bytes)
    }

    private func nameField(_ initial: String) -> Field {
        Field(
            "name", "Name", isRequired: true, hint: "Kept at this member, not on the ledger.",
            initial: initial)
    }

    /// POST /people/{id}/grant
    func grantRole() async throws -> Response {
        try requireNoQuery()
        let listed = try await listed()
        let form = Form(
            "Grant a role", action: call.path, fields: [try roleField(for: listed.person)],
            button: "Grant role", cancel: listed.path)
        return try await answer(form: form) { values in
            let role = values["role"] ?? ""
            return try await sign(
                listed, "Grant a role", "Grant \(listed.name) the role \(words([role])).",
                [.grantRole(person: listed.person.id, role: role)])
        }
    }

    /// POST /people/{id}/change: the buttons of a person's page.
    func changePerson() async throws -> Response {
        try requireNoQuery()
        let listed = try await listed()
        let values = try await FormValues(call)
        let person = listed.person
        let id = listed.person.id
        let name = listed.name
        if let role = values["revoke"], person.roles.contains(role) {
            try roster.change(id) { $0.formerRoles = person.roles }
            return try await sign(
                listed, "Revoke a role", "Revoke the role \(words([role])) from \(name).",
                [.revokeRole(person: id, role: role)])
        }
        if let key = person.keys.first(where: { "\($0.id)" == values["revoke-key"] })?.id {
            return try await sign(
                listed, "Revoke a key", "Revoke the key \(key.code) of \(name).",
                [.revokeKey(person: id, key: key)],
                detail:
                    "Its sessions and tokens end at once. This cannot be undone. If it was "
                    + "stolen, then report it at /stolen-keys?person=\(id)."
            )
        }
        let isOther = id != call.caller?.person
        switch values["do"] {
        case "suspend" where isOther && !person.roles.isEmpty:
            try roster.change(id) { $0.formerRoles = person.roles }
            return try await sign(
                listed, "Suspend a person",
                "Suspend \(name) by revoking their roles: \(words(person.roles)).",
                person.roles.map { .revokeRole(person: id, role: $0) },
                detail: "They keep their keys, and you can reinstate them. You sign each role.")
        case "reinstate" where !listed.formerRoles.isEmpty:
            return try await sign(
                listed, "Reinstate a person",
                "Grant \(name) their former roles: \(words(listed.formerRoles)).",
                listed.formerRoles.map { .grantRole(person: id, role: $0) })
        case "remove" where isOther:
            try roster.change(id) { if !person.roles.isEmpty { $0.formerRoles = person.roles } }
            return try await sign(
                listed, "Remove a person",
                "Revoke all keys, roles and attributes of \(name).",
                [.leave(person: id, reason: "left")],
                detail: "What they wrote stays attributed to them. Reassign their open orders "
                    + "first, or nobody receives the results.")
        case "register": return try await registerKey(listed)
        case "invite": return try await invite(listed)
        case "dismiss":
            try roster.change(id) {
                $0.request = nil
                $0.invitation = nil
            }
            return .saved(next: listed.path)
        default:
            throw NodeError(
                .conflict, "this change does not apply to this person", hint: "reload the page")
        }
    }

    /// The page on which an administrator signs changes to somebody.
    func sign(
        _ listed: ListedPerson, _ title: String, _ sentence: String,
        _ changes: [PeopleCommand], detail: String? = nil
    ) async throws -> Response {
        var detail = detail
        if node.outbox.status.offlineSinceMs != nil {
            detail =
                (detail.map { $0 + " " } ?? "")
                + "This applies at this site at once, and cannot be reversed until the connection "
                + "is back. Their unsent writes may then need a privacy officer's release."
        }
        let request = SignatureRequest(
            title: title, sentence: sentence, detail: detail, commands: try changes.map(command),
            next: listed.path)
        return try await signaturePage(request)
    }

    /// A change by the caller, in the newest version of the contract.
    package func intent(_ change: PeopleCommand, least: UInt32, lasting: Duration) throws -> Intent
    {
        var random = SystemRandomNumberGenerator()
        let nowMs = try VoteHandler(context).ledgerTimeMs
        return Intent(
            network: node.identity.genesis.digest, channel: CairnNode.channel,
            author: try caller.person, notBeforeMs: nowMs - VoteHandler.proposalLeadMs,
            notAfterMs: nowMs + lasting.ms, nonce: Identifier(using: &random), contract: "people",
            contractVersion: try node.version(of: "people", least: least), command: change.bytes)
    }

    /// A change for the signature page.
    package func command(_ change: PeopleCommand) throws -> SignatureRequest.Command {
        .init(
            "people", version: try node.version(of: "people", least: change.version), change.bytes)
    }

    /// The name that an administrator gave the caller, while no Practitioner record has it.
    func unpublishedName(of caller: Caller) throws -> String? {
        guard caller.roles.contains(where: Permissions.authors.contains),
            let name = try roster[caller.person].name,
            try records.resources("Practitioner", ofPerson: caller.person).isEmpty
        else { return nil }
        return name
    }

    /// POST /introduction: new clinical staff write their own Practitioner record.
    func introduceOneself() async throws -> Response {
        try requireNoQuery()
        let caller = try caller
        let values = try await FormValues(call)
        guard let name = try unpublishedName(of: caller) else { return .saved(next: "/home") }
        let identifier = JSONObject.identifier(Records.personSystem, "\(caller.person)")
        let members = JSONObject([
            "identifier": [identifier], "active": true, "name": [JSONObject(["text": name])],
            "telecom": try roster[caller.person].email.map {
                [JSONObject(["system": "email", "value": $0])]
            },
        ])
        try await save([.creating("Practitioner", members)], values)
        return .saved(next: "/home")
    }
}
