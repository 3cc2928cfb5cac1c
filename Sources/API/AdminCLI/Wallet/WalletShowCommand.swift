import ArgumentParser
import CLIKit
import FHIR
import Identity
import LedgerCore

struct WalletShowCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "wallet show", "Show a wallet's public part, which an administrator needs for enrolment.",
        examples: "ada.wallet > ada.public")

    @Argument(help: "The wallet file.") var file: String
    @OptionGroup var output: OutputOptions

    func run() throws {
        WalletPrinting.show(try WalletFile.read(file), path: file, asJSON: output.json)
    }
}

/// The public part of a wallet, on lines or as JSON.
enum WalletPrinting {
    static func show(_ file: WalletFile, path: String, asJSON: Bool) {
        if asJSON {
            return Output.json(json(file, path: path).bytes)
        }
        Output.line("wallet \(path)")
        Output.line("label \(file.label)")
        Output.line("network \(file.network)")
        Output.line("person \(file.person)")
        if let member = file.member { Output.line("member \(member)") }
        if let server = file.server { Output.line("server \(server)") }
        let lock = file.isLocked ? "with a passphrase" : "no"
        Output.line("locked \(file.isBound ? "with its node's keys" : lock)")
        for key in file.publicKeys {
            Output.line("key \(KeyText.text(key)) \(key.id)")
            if let did = KeyText.did(key) { Output.line("did \(did)") }
        }
    }

    static func json(_ file: WalletFile, path: String) -> JSONObject {
        let keys = file.publicKeys.map {
            JSONObject.report([
                "id": $0.id.description, "key": KeyText.text($0), "did": KeyText.did($0),
            ])
        }
        return .report([
            "file": path, "label": file.label, "network": file.network.description,
            "person": file.person.description, "member": file.member?.description,
            "server": file.server, "locked": file.isLocked || file.isBound, "keys": keys,
        ])
    }
}

/// A public key as people pass it on: its scheme, a colon and base64url.
enum KeyText {
    /// The schemes, by the names that people write.
    static let words = "ed25519:…, p256:…, ml-dsa-65:… or webauthn:…"

    static func text(_ key: WalletPublicKey) -> String {
        "\(key.scheme.name):\(Base64.encodeURL(key.bytes))"
    }

    /// The key's `did:key` identifier.
    static func did(_ key: WalletPublicKey) -> String? {
        parse(text(key)).flatMap { DIDKey.text($0.scheme, $0.bytes) }
    }

    /// Reads such a text; `nil` where it is none.
    ///
    /// - Parameter party: where an authenticator's key may be used; `nil` for other schemes.
    static func parse(_ text: String, at party: RelyingParty? = nil) -> PublicKey? {
        let parts = text.split(separator: ":", maxSplits: 1)
        guard parts.count == 2, let bytes = Base64.decodeURL(String(parts[1])) else { return nil }
        let scheme: StampScheme
        switch parts[0] {
        case "ed25519": scheme = .ed25519
        case "p256": scheme = .p256
        case "ml-dsa-65": scheme = .mldsa65
        case "webauthn": scheme = .webauthn
        default: return nil
        }
        // A passkey cannot be verified without its relying party.
        guard (party != nil) == (scheme == .webauthn) else { return nil }
        return try? PublicKey(scheme: scheme, bytes: bytes, relyingParty: party)
    }
}
