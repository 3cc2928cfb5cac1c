import CFHIRTables

/// The files of this target's `Embedded` folder. Each access copies one, for a reader that runs
/// once.
enum EmbeddedTables {
    static var definitions: [UInt8] { bytes(cairn_fhir_definitions()) }
    static var valueSets: [UInt8] { bytes(cairn_fhir_value_sets()) }
    static var search: [UInt8] { bytes(cairn_fhir_search()) }
    static var summary: [UInt8] { bytes(cairn_fhir_summary()) }
    static var sensitivity: [UInt8] { bytes(cairn_fhir_sensitivity()) }

    private static func bytes(_ table: cairn_table) -> [UInt8] {
        Array(UnsafeBufferPointer(start: table.bytes, count: table.count))
    }
}
