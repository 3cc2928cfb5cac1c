package import HTTPTypes

/// Request ids: random, so that they reveal nothing, and short enough to read aloud.
package enum RequestName {
    package static func fresh() -> String {
        let digits = String(UInt64.random(in: 0 ... .max), radix: 16)
        return String(repeating: "0", count: 16 - digits.utf8.count) + digits
    }
}

extension HTTPField.Name {
    /// Names of our own are constants of valid characters; the fallback is never taken.
    package static func own(_ name: String) -> HTTPField.Name { HTTPField.Name(name) ?? .via }

    /// The first Host of a request is its authority; a second one stays among the fields.
    package static let secondHost = own("Host")
    package static let requestID = own("X-Request-Id")
    package static let warning = own("Warning")
    package static let cairnTransaction = own("Cairn-Transaction")
    package static let cairnRecord = own("Cairn-Record")
    package static let cairnCustodian = own("Cairn-Custodian")
    package static let cairnSensitivity = own("Cairn-Sensitivity")
    static let cairnVersion = own("Cairn-Version")
    package static let cairnReceipt = own("Cairn-Receipt")
    package static let cairnStamp = own("Cairn-Stamp")
    package static let cairnPurpose = own("Cairn-Purpose")
    package static let cairnWorkstation = own("Cairn-Workstation")
    package static let idempotencyKey = own("Idempotency-Key")
    package static let idempotencyReplayed = own("Idempotency-Replayed")
    package static let ifNoneExist = own("If-None-Exist")
    static let dpop = own("DPoP")
    package static let prefer = own("Prefer")
    package static let preferenceApplied = own("Preference-Applied")
}
