import CairnKit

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
        nonce = Hex.encode(Blinding.random(Self.nonceBytes))
        let blinding = try Blinding(modulus: survey.modulus)
        let secret = blinding.newInverse()
        blinded = try blinding.blind(survey.id + nonce, inverse: secret)
        inverse = secret
    }

    mutating func finalize(_ blindSignature: String, modulus: String) throws {
        signature = try Blinding(modulus: modulus)
            .finalize(blindSignature, of: survey + nonce, inverse: inverse ?? "")
        blinded = nil
        inverse = nil
    }
}
