/// A standard vocabulary of the Core Business Vocabulary (CBV) 2.0, or of GS1's web vocabulary.
///
/// A term has several spellings: `shipping`, `urn:epcglobal:cbv:bizstep:shipping`,
/// `https://ref.gs1.org/cbv/BizStep-shipping` and `cbv:BizStep-shipping`.
struct Vocabulary: Sendable {
    private let terms: Set<String>
    /// What precedes a term in its URIs.
    private let prefixes: [String]
    /// Namespaces that the JSON schema of EPCIS does not admit in the field.
    private let reserved: [String]

    private init(urn: String, web: String, _ terms: String) {
        self.terms = Set(terms.split(whereSeparator: \.isWhitespace).map(String.init))
        let former = ["https://ns.gs1.org/cbv/", "http://ns.gs1.org/cbv/"]
        prefixes =
            ["urn:epcglobal:cbv:\(urn):"]
            + (["https://ref.gs1.org/cbv/", "cbv:"] + former).map { "\($0)\(web)-" }
        reserved = ["urn:epcglobal:cbv"] + former
    }

    private init(webVocabulary terms: String) {
        self.terms = Set(terms.split(whereSeparator: \.isWhitespace).map(String.init))
        reserved = ["https://", "http://"].flatMap {
            [$0 + "gs1.org/voc/", $0 + "www.gs1.org/voc/"]
        }
        prefixes = (reserved + ["gs1:", "https://ref.gs1.org/voc/"]).flatMap {
            [$0, $0 + "MeasurementType-", $0 + "MT-", $0 + "SensorAlertType-"]
        }
    }

    /// The short name of a standard term in any spelling; any other text as it is.
    func shortName(_ text: String) -> String {
        guard text.utf8.contains(UInt8(ascii: ":")) else { return text }
        for prefix in prefixes where text.hasPrefix(prefix) {
            let name = String(text.dropFirst(prefix.count))
            if terms.contains(name) { return name }
        }
        return text
    }

    /// The spelling to store: as sent if the schema admits that, else the short name. `nil` for
    /// what is neither a standard term nor a URI of somebody's own.
    func admitted(_ text: String) -> String? {
        if terms.contains(text) { return text }
        guard reserved.contains(where: { text.hasPrefix($0) }) else {
            return URIText.isValid(Array(text.utf8)[...]) ? text : nil
        }
        let name = shortName(text)
        return terms.contains(name) ? name : nil
    }

    static let bizStep = Vocabulary(
        urn: "bizstep", web: "BizStep",
        """
        accepting arriving assembling collecting commissioning consigning creating_class_instance
        cycle_counting decommissioning departing destroying disassembling dispensing encoding
        entering_exiting holding inspecting installing killing loading other packing picking
        receiving removing repackaging repairing replacing reserving retail_selling sampling
        sensor_reporting shipping staging_outbound stock_taking stocking storing transporting
        unloading unpacking void_shipping
        """)

    static let disposition = Vocabulary(
        urn: "disp", web: "Disp",
        """
        active available completeness_inferred completeness_verified conformant container_closed
        container_open damaged destroyed dispensed disposed encoded expired in_progress in_transit
        inactive mismatch_class mismatch_instance mismatch_quantity needs_replacement
        no_pedigree_match non_conformant non_sellable_other partially_dispensed recalled reserved
        retail_sold returned sellable_accessible sellable_not_accessible stolen unavailable
        unknown
        """)

    static let transactionType = Vocabulary(
        urn: "btt", web: "BTT",
        """
        bol cert desadv inv pedigree po poc prodorder recadv rma testprd testres upevt
        """)

    static let partyType = Vocabulary(
        urn: "sdt", web: "SDT",
        "location owning_party possessing_party")

    static let errorReason = Vocabulary(
        urn: "er", web: "ER",
        "did_not_occur incorrect_data")

    static let component = Vocabulary(
        urn: "comp", web: "Comp",
        """
        altitude axial_distance azimuth easting elevation_angle height latitude longitude northing
        polar_angle spherical_radius x y z
        """)

    static let measurement = Vocabulary(
        webVocabulary: """
            AbsoluteHumidity AbsorbedDose AbsorbedDoseRate Acceleration Altitude AmountOfSubstance
            AmountOfSubstancePerUnitVolume Angle AngularAcceleration AngularMomentum
            AngularVelocity Area Capacitance Conductance Conductivity Count Density Dimensionless
            DoseEquivalent DoseEquivalentRate DynamicViscosity ElectricCharge ElectricCurrent
            ElectricCurrentDensity ElectricFieldStrength Energy Exposure Force Frequency
            Illuminance Inductance Irradiance KinematicViscosity Length LinearMomentum Luminance
            LuminousFlux LuminousIntensity MagneticFlux MagneticFluxDensity
            MagneticVectorPotential Mass MassConcentration MassFlowRate MassPerAreaTime
            MemoryCapacity MolalityOfSolute MolarEnergy MolarMass MolarVolume Power Pressure
            RadiantFlux RadiantIntensity Radioactivity RelativeHumidity Resistance Resistivity
            SolidAngle SpecificVolume Speed SurfaceDensity SurfaceTension Temperature Time Torque
            Voltage Volume VolumeFlowRate VolumeFraction VolumetricFlux Wavenumber
            """)

    static let alert = Vocabulary(
        webVocabulary: "ALARM_CONDITION ERROR_CONDITION")
}
