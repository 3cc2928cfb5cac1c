package import FeatureKit

extension Notice.Kind {
    /// Somebody read one's records, was refused them, or had some erased for good: a receipt's
    /// number.
    package static let read = Notice.Kind(
        "read", headline: "Somebody read your records"
    ) { about in
        "somebody read your records: audit event \(about)"
    }
    package static let refused = Notice.Kind(
        "refused", headline: "Somebody was denied access to your records"
    ) { about in
        "somebody was denied access to your records: audit event \(about)"
    }
    package static let erased = Notice.Kind(
        "erased", headline: "Somebody permanently erased some of your records"
    ) { about in
        "somebody permanently erased some of your records: audit event \(about)"
    }
    /// One's record was written or deleted: the record's id.
    package static let written = Notice.Kind(
        "written", headline: "A record of yours was written"
    ) { about in
        "your record \(about) was written"
    }
    /// One's records are shared with another member: the share's id.
    package static let shared = Notice.Kind(
        "shared", headline: "Your records are shared with another member"
    ) { about in
        "your records are shared with another member: \(about)"
    }
    /// Another member lets one read something by name, such as the result of an order: its
    /// `Type/id`, or the share's id while it is not here.
    package static let arrived = Notice.Kind(
        "arrived", headline: "Another member has shared records with you"
    ) { about in
        "another member has shared records with you: "
            + (about.contains("/") ? "cairn get \(about)" : "cairn share list, \(about)")
    }
    /// Others said in one's name who may see one's records, or ended what one had said: the id
    /// of the consent or objection.
    package static let consent = Notice.Kind(
        "consent", headline: "Somebody changed your consent rules on your behalf"
    ) { about in
        "somebody changed your consent rules on your behalf: \(about)"
    }
    /// One's stamp is awaited: a proposal's id.
    package static let proposalAwaits = Notice.Kind(
        "proposal-awaits", isAwaited: true, headline: "A proposal needs your signature",
        command: "cairn network approve"
    ) { about in
        "a proposal needs your signature: cairn network approve \(about)"
    }
    /// Others want to give one a new key, or did: that key's id.
    package static let recovery = Notice.Kind(
        "recovery", isAwaited: true,
        headline:
            "Somebody is adding a key for you. If unwanted, remove it under “Your keys”"
    ) { about in
        "somebody is adding a key for you; if unwanted: cairn person revoke-key, \(about)"
    }
    /// One's keys, roles, attributes or trustees changed: one's own id.
    package static let person = Notice.Kind(
        "person", headline: "Your keys, roles or trustees changed or are about to change"
    ) { _ in
        "your keys, roles or trustees changed or are about to change: cairn person show me"
    }
    /// The network's members, nodes or rules changed, or shall, or a proposal was carried out,
    /// which administrators are told: the intent's id.
    package static let network = Notice.Kind(
        "network", headline: "Members, nodes, rules or proposals of the network changed"
    ) { about in
        "members, nodes, rules or proposals of the network changed: \(about)"
    }
}
