import CivilTime
import FoundationEssentials
import SwiftASN1

/// What is signed (RFC 3161 section 2.4.2, TSTInfo).
struct TimestampInfo {
    let algorithm: ASN1ObjectIdentifier
    let imprint: [UInt8]
    /// As a positive number's bytes; `nil` where there is none.
    let nonce: [UInt8]?
    let time: Date

    init(der: [UInt8]) throws {
        var parts = try TimestampParts.children(try DER.parse(der), .sequence)[...]
        guard parts.count >= 5, try Int(derEncoded: parts.removeFirst()) == 1 else {
            throw TimestampError.malformed
        }
        // The authority's policy id is not checked.
        _ = try ASN1ObjectIdentifier(derEncoded: parts.removeFirst())
        let imprint = try TimestampParts.children(parts.removeFirst(), .sequence)
        try TimestampParts.require(imprint.count == 2)
        algorithm = try TimestampParts.algorithm(imprint[0])
        self.imprint = [UInt8](try ASN1OctetString(derEncoded: imprint[1]).bytes)
        try TimestampParts.require(parts.removeFirst().identifier == .integer)
        time = TimestampInfo.date(try GeneralizedTime(derEncoded: parts.removeFirst()))
        // Accuracy and ordering come before the nonce, a name and extensions after it.
        nonce = try parts.first { $0.identifier == .integer }.map {
            try [UInt8](ArraySlice<UInt8>(derEncoded: $0))
        }
    }

    private static func date(_ time: GeneralizedTime) -> Date {
        let date = CivilDate(year: time.year, month: time.month, day: time.day)
        let ms = CivilDateTime(date, hour: time.hours, minute: time.minutes, second: time.seconds)
            .ms
        return Date(timeIntervalSince1970: Double(ms / 1_000)) + time.fractionalSeconds
    }
}
