import Testing

/// Stories that scripts play in Chromium, with real clicks and keys.
extension WholePathTests {
    @Test(.soak) func aPatientIsBookedSeenSuppliedAndBilled() async throws {
        let demo = try FullDemo.current
        try await demo.run("morning.py", [try demo.person("doctor").url])
    }

    @Test(.soak) func aMedicineIsMadePrescribedDispensedPaidForAndRecalled() async throws {
        let demo = try FullDemo.current
        try await demo.run("medicine.py", [try demo.person("doctor").url])
    }
}
