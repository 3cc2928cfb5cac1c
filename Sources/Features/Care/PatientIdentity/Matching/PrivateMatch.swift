import CairnKit
import FoundationEssentials

/// Lets a member read a question about a person only if it already has somebody like her.
///
/// It is the Diffie-Hellman matching protocol (Huberman, Franklin and Hogg, 1999) over P-256. Each
/// side hashes its match keys to points, and multiplies them by a secret that is new for each
/// question. Only equal keys give equal points after both multiplications, and such a point
/// decrypts the question. Unlike a hash, a masked point cannot be checked against guesses offline.
enum PrivateMatch {
    typealias Secret = P256.KeyAgreement.PrivateKey

    /// A person's demographics, encrypted to each point that the answering member has offered.
    struct Envelope: Codable, Sendable {
        /// The asker's masked match keys.
        let points: [Data]
        /// The content key, wrapped once for each offered point.
        let wrappedKeys: [Data]
        let ciphertext: Data
    }

    private struct Content: Codable {
        let demographics: Demographics
        /// Shows that the points were made from these demographics.
        let secret: Data
    }

    /// Most points in an offer. With two keys for each patient, it suffices for two million.
    static let offerMax = 4_096
    /// More match keys than a Patient's names and identifiers give.
    private static let pointsMax = 16
    /// An offer grows in these steps, so that a small member's does not show who is its patient.
    private static let offerStep = 16
    /// Hides the length of a name.
    private static let contentStepBytes = 1_024
    private static let coordinateBytes = 32

    private static var malformed: NodeError {
        NodeError(.badRequest, "the patient match is malformed")
    }

    /// The answering member's masked keys, among random points.
    static func offer(_ keys: Set<String>, secret: Secret) throws -> [Data] {
        guard keys.count < offerMax else {
            throw NodeError(.unavailable, "too many patients have such a birth date")
        }
        let padding = (0..<offerStep - keys.count % offerStep).map { _ in UUID().uuidString }
        return try masked(keys + padding, by: secret)
    }

    /// Encrypts a question for the member that made an offer.
    static func seal(_ demographics: Demographics, to offer: [Data]) throws -> Envelope {
        guard offer.count <= offerMax else { throw malformed }
        let secret = Secret()
        let key = SymmetricKey(size: .bits256)
        var content = try JSONEncoder().encode(
            Content(demographics: demographics, secret: secret.rawRepresentation))
        let missing = contentStepBytes - content.count % contentStepBytes
        content.append(contentsOf: repeatElement(UInt8(ascii: " "), count: missing))
        return Envelope(
            points: try masked(Array(demographics.matchKeys), by: secret),
            wrappedKeys: try offer.map { try AES.KeyWrap.wrap(key, using: agreed(on: $0, secret)) },
            ciphertext: try ChaChaPoly.seal(content, using: key).combined)
    }

    /// The demographics; `nil` if none of their match keys was in the offer.
    ///
    /// - Parameter secret: the one that made the offer.
    static func open(_ envelope: Envelope, secret: Secret) throws -> Demographics? {
        guard envelope.points.count <= pointsMax, envelope.wrappedKeys.count <= offerMax,
            envelope.wrappedKeys.allSatisfy({ $0.count == wrappedKeyBytes })
        else { throw malformed }
        for shared in try envelope.points.map({ try agreed(on: $0, secret) }) {
            for wrapped in envelope.wrappedKeys {
                guard let key = try? AES.KeyWrap.unwrap(wrapped, using: shared) else { continue }
                return demographics(in: envelope, key)
            }
        }
        return nil
    }

    /// A 256-bit key and the integrity check of RFC 3394.
    private static let wrappedKeyBytes = 40

    /// A false envelope gets no error, which would reveal that a key has matched. Nor may its
    /// points be of one person and its content of another, whose match would reveal the same.
    private static func demographics(in envelope: Envelope, _ key: SymmetricKey) -> Demographics? {
        guard let bytes = try? ChaChaPoly.open(.init(combined: envelope.ciphertext), using: key),
            let content = try? JSONDecoder().decode(Content.self, from: bytes),
            content.demographics.isWithinLimits,
            let secret = try? Secret(rawRepresentation: content.secret),
            (try? masked(Array(content.demographics.matchKeys), by: secret)) == envelope.points
        else { return nil }
        return content.demographics
    }

    /// The x coordinates of the keys' multiplied points, sorted so that their order says nothing.
    private static func masked(_ keys: [String], by secret: Secret) throws -> [Data] {
        try keys.map { key in
            try secret.sharedSecretFromKeyAgreement(with: point(of: key)).withUnsafeBytes {
                Data($0)
            }
        }.sorted { $0.lexicographicallyPrecedes($1) }
    }

    /// The key that follows from multiplying the other side's point too.
    private static func agreed(on coordinate: Data, _ secret: Secret) throws -> SymmetricKey {
        guard let point = point(at: coordinate) else { throw malformed }
        return try secret.sharedSecretFromKeyAgreement(with: point).hkdfDerivedSymmetricKey(
            using: SHA256.self, salt: Data(), sharedInfo: Data("cairn/v1/match-wrap".utf8),
            outputByteCount: 32)
    }

    /// Hashes until the digest is the x coordinate of a point, as every second one is.
    private static func point(of key: String) -> P256.KeyAgreement.PublicKey {
        var digest = Data(SHA256.hash(data: Data("cairn/v1/match-key\0\(key)".utf8)))
        while true {
            if let point = point(at: digest) { return point }
            digest = Data(SHA256.hash(data: digest))
        }
    }

    /// Either of the two points will do, since their multiples have the same x coordinate.
    private static func point(at coordinate: Data) -> P256.KeyAgreement.PublicKey? {
        guard coordinate.count == coordinateBytes else { return nil }
        return try? P256.KeyAgreement.PublicKey(compressedRepresentation: Data([2]) + coordinate)
    }
}

/// What two members compare before either learns who is meant.
extension Demographics {
    /// Some 36 birth dates of a century share a bucket, and so do 100 of 100,000 patients.
    private static let bucketCount = 1_024

    /// The group of patients among whom another member looks, which is all that it learns of a
    /// stranger. Those without a whole birth date have their own. The index stores it.
    var matchBucket: Int {
        guard let birth, birth.utf8.count == 8 else { return Self.bucketCount }
        let digest = Array(SHA256.hash(data: Data("cairn/v1/match-bucket\0\(birth)".utf8)))
        return (Int(digest[0]) << 8 | Int(digest[1])) % Self.bucketCount
    }

    /// Each national identifier, and the sound of each name with the birth date.
    var matchKeys: Set<String> {
        var keys = Set(numbers.filter(\.isNational).map { "i|\($0.system)|\($0.value)" })
        guard let birth, birth.utf8.count == 8 else { return keys }
        for name in names {
            guard let family = name.family.first, let given = name.given.first else { continue }
            let sounds = [family, given].map(Spelling.sound).sorted()
            keys.insert("n|\(birth)|" + sounds.joined(separator: "|"))
        }
        return keys
    }
}
