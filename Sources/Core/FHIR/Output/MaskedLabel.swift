/// The security label of what is encrypted so that its reader needs a key: `MASKED` of HL7's
/// v3-ObservationValue, as `meta.security` and `DocumentReference.securityLabel` have it.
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
