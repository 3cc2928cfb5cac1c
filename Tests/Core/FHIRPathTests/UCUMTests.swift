import FHIRPath
import Testing

@Suite struct UCUMTests {
    @Test(arguments: [
        ("185", "[lb_av]", "83914.58845 g"), ("100", "mg/dL", "1000 g.m-3"),
        ("120", "mm[Hg]", "15998640 g.m-1.s-2"), ("98.6", "[degF]", "310.15 K"),
        ("37", "Cel", "310.15 K"), ("72", "{beats}/min", "1.2 s-1"),
        ("60", "/h", "0.01666666666666666666666666667 s-1"),
        ("4.5", "10*3/uL", "4500000000000 m-3"), ("50", "%", "0.5 1"),
        ("2", "m[IU]/mL", "2000 [iU].m-3"),
        ("864", "g/(kg.d)", "0.00001 s-1"), ("1", "dam2", "100 m2"), ("1", "a", "31557600 s"),
    ])
    func unitsReduceToBaseUnits(_ value: String, _ unit: String, _ expected: String) throws {
        let number = try #require(ExactDecimal(value))
        let canonical = try #require(UCUM.canonical(number, unit: unit))
        #expect("\(canonical.value) \(canonical.unit)" == expected)
    }

    @Test(arguments: [
        "", "mmHg", "k[lb_av]", "m/", "(m", "m)", "g{open", "Cel/h", "m/0", "m999", "-", "m s",
        "Ym99",
    ])
    func invalidUnitsAreRefused(_ unit: String) {
        #expect(UCUM.canonical(ExactDecimal(1), unit: unit) == nil)
    }

    @Test func onlyCommensurableUnitsConvert() {
        #expect(UCUM.convert(ExactDecimal(32), from: "[degF]", to: "Cel") == ExactDecimal(0))
        #expect(UCUM.convert(ExactDecimal(1), from: "[iU]", to: "[arb'U]") == nil)
        #expect(UCUM.convert(ExactDecimal(1), from: "g", to: "m") == nil)
    }
}
