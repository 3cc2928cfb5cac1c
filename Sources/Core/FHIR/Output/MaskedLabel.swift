/// The security label for encrypted content: `MASKED` of HL7's v3-ObservationValue, used in
/// `meta.security` and `DocumentReference.securityLabel`.
package enum MaskedLabel {
    /// Writes the Coding.
    package static func write(to writer: inout JSONWriter) {
        let system = "http://terminology.hl7.org/CodeSystem/v3-ObservationValue"
        JSONObject.coding(system, "MASKED", "masked").write(to: &writer)
    }
}
