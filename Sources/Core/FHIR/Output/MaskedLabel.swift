/// The security label for encrypted content: `MASKED` of HL7's v3-ObservationValue, used in
/// `meta.security` and `DocumentReference.securityLabel`.
package enum MaskedLabel {
    /// Writes the Coding.
    package static func write(to writer: inout JSONWriter) {
        writer.beginObject()
        writer.member("system", "http://terminology.hl7.org/CodeSystem/v3-ObservationValue")
        writer.member("code", "MASKED")
        writer.member("display", "masked")
        writer.endObject()
    }
}
