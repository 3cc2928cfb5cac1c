import CairnKit

/// A member's first administrator has no key in any browser, and nobody who could register one.
/// The node signs for that one passkey with the wallet in its data directory.
extension PeopleHandler {
    /// After this, an unattended browser cannot turn its session into a key.
    private static let firstPasskeyMs = Duration.minutes(30).ms

    /// Registers a passkey if that wallet is the caller's only key and has just opened the session.
    func registerFirstPasskey(_ key: PublicKey) async throws -> Bool {
        let caller = try caller
        let directory = node.configuration.directory
        guard key.scheme == .webauthn, caller.holds(.administrator), let session = call.session,
            clock() < session.beganMs + Self.firstPasskeyMs, let opener = session.key,
            try node.people.person(caller.person)?.keys.map(\.id) == [opener],
            let walletKey = try directory.openAdministratorWallet(with: node.identity.keys)?
                .defaultKey
        else { return false }
        guard try walletKey.signingKey.publicKey().id == opener else { return false }
        let change = PeopleCommand.addKey(person: caller.person, key: key)
        let intent = try intent(change, least: change.version, lasting: .minutes(4)).bytes
        let item = SubmittedItem(
            intentBytes: intent,
            stamps: [try walletKey.stamp(intent: Intent.id(of: intent), purpose: .author)],
            contents: [], idempotencyKey: nil)
        for result in await node.submit([item], caller: caller) { _ = try result.get() }
        return try node.engine.state.keyState(key.id) != nil
    }
}
