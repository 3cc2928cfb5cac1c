import Identity
import LedgerCore

/// A patient's right to answer one survey. It exists only on their device.
struct Token: Codable, Sendable {
    static let nonceBytes = 32

    /// The signed message is the survey's id followed by the nonce.
    let survey, nonce: String
    /// Until it is signed. They link the token to its request.
    private(set) var blinded, inverse: String?
    private(set) var signature: String?

    init(for survey: Survey) throws {
        self.survey = survey.id
        nonce = Hex.encode((0..<Self.nonceBytes).map { _ in UInt8.random(in: 0...255) })
        let result = try BlindRSA.blind(survey.id + nonce, modulus: survey.modulus)
        (blinded, inverse) = (result.blinded, result.inverse)
    }

    mutating func finalize(_ blindSignature: String, modulus: String) throws {
        signature = try BlindRSA.finalize(
            blindSignature, of: survey + nonce, inverse: inverse ?? "", modulus: modulus)
        (blinded, inverse) = (nil, nil)
    }
}
