import CPKCS11
import LedgerCore

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// A root secret under a PKCS #11 token's own key, an AES-256 key that was made there for it and
/// never leaves.
struct KeyToken: Equatable {
    /// The path of the token's PKCS #11 module.
    let module: String
    /// The token's label; empty if there is only one token.
    let label: String
    /// The key's id (16 bytes), initialisation vector (16), the secret under AES-CBC (32).
    let sealed: [UInt8]

    static let sealedBytes = 64
    private static let placeBytes = 32

    /// Creates a key on the token and encrypts `root` under it.
    ///
    /// - Parameter path: the key file, for error messages and the rejected-PIN marker beside it.
    static func seal(
        _ root: [UInt8], module: String, label: String, _ secrets: SecretSource, path: String
    ) throws -> KeyToken {
        var random = SystemRandomNumberGenerator()
        let place = Identifier(using: &random).bytes + Identifier(using: &random).bytes
        let token = KeyToken(module: module, label: label, sealed: place)
        let sealed = try token.apply(root, seals: true, secrets, path: path)
        return KeyToken(module: module, label: label, sealed: place + sealed)
    }

    /// Decrypts the root secret. An altered ciphertext gives wrong bytes, not an error.
    func open(_ secrets: SecretSource, path: String) throws -> [UInt8] {
        try apply(Array(sealed[KeyToken.placeBytes...]), seals: false, secrets, path: path)
    }

    /// Logs in once. A PIN that was refused is not tried again while its file stays as it is: a
    /// node that is started over and over would lock the token.
    private func apply(
        _ input: [UInt8], seals: Bool, _ secrets: SecretSource, path: String
    ) throws -> [UInt8] {
        let note = path + ".refused"
        let state = secrets.state().map { Array($0.utf8) }
        if let state, (try? SecretFile.read(note)) == state {
            throw KeyFileError(
                .wrongPIN, path: path,
                "the token rejected this PIN, and the PIN file has not changed since",
                hint: "correct the PIN file; tokens lock after a few failed attempts")
        }
        let pin = Array(
            try secrets.secret("PIN of the token\(label.isEmpty ? "" : " " + label): ").utf8)
        var output = [UInt8](repeating: 0, count: input.count)
        var code: UInt = 0
        let outcome = call(input, pin, seals: seals, &output, &code)
        if outcome == CAIRN_TOKEN_DONE {
            unlink(note)
            return output
        }
        if outcome == CAIRN_TOKEN_PIN_WRONG, let state {
            try SecretFile.write(state, to: note, overwrite: true)
        }
        throw problem(outcome, code, path: path)
    }

    private func call(
        _ input: [UInt8], _ pin: [UInt8], seals: Bool, _ output: inout [UInt8], _ code: inout UInt
    ) -> cairn_token_outcome {
        module.withCString { module in
            label.withCString { label in
                pin.withUnsafeBufferPointer { pin in
                    sealed.withUnsafeBufferPointer { place in
                        var request = cairn_token_request()
                        request.module = module
                        request.label = label
                        request.pin = pin.baseAddress
                        request.pin_count = pin.count
                        request.key_id = place.baseAddress
                        request.iv = place.baseAddress.map { $0 + Int(CAIRN_TOKEN_KEY_ID) }
                        request.seals = seals
                        return cairn_token_apply(&request, input, &output, &code)
                    }
                }
            }
        }
    }

    private func problem(
        _ outcome: cairn_token_outcome, _ code: UInt, path: String
    ) -> KeyFileError {
        let name = label.isEmpty ? "token" : "token \(label)"
        func error(_ code: KeyFileError.Code, _ message: String, _ hint: String) -> KeyFileError {
            KeyFileError(code, path: path, message, hint: hint)
        }
        switch outcome {
        case CAIRN_TOKEN_NO_MODULE:
            return error(
                .tokenMissing, "the PKCS #11 module \(module) cannot be loaded",
                "install the module and check its configuration")
        case CAIRN_TOKEN_ABSENT:
            return error(
                .tokenMissing, "the \(name) was not found",
                "plug it in, or check that this user may use it")
        case CAIRN_TOKEN_SEVERAL:
            return error(
                .tokenMissing, "several tokens match", "select one with --label")
        case CAIRN_TOKEN_PIN_WRONG:
            return error(
                .wrongPIN, "the \(name) rejected the PIN",
                "correct it; tokens lock after a few failed attempts")
        case CAIRN_TOKEN_PIN_LOCKED:
            return error(
                .wrongPIN, "the PIN of the \(name) is locked",
                "have its security officer reset the PIN with the vendor's tool")
        case CAIRN_TOKEN_LAST_TRY:
            return error(
                .wrongPIN, "the \(name) has one PIN attempt left, which cairn will not use",
                "log in once with the vendor's tool; the correct PIN resets the counter")
        case CAIRN_TOKEN_NO_KEY:
            return error(
                .tokenMissing, "the \(name) has no key for this file",
                "use the token that encrypted the keys, or restore a backup")
        default:
            return error(
                .tokenFailed, "the \(name) failed with code 0x\(String(code, radix: 16))",
                "this is a PKCS #11 return value; the vendor's tool may give details")
        }
    }
}
