extension Sample {
    static func status(_ code: String) -> String { "<statusCode code='\(code)'/>" }

    static func related(_ statement: String, _ attributes: String = "") -> String {
        "<entryRelationship \(attributes)>\(statement)</entryRelationship>"
    }

    static func allergy(_ code: String, _ more: String = "") -> String {
        let agent = "<playingEntity><code code='\(code)'/></playingEntity>"
        let role = "<participant><participantRole>\(agent)</participantRole></participant>"
        return statement(7, "<value code='419199007'/>" + role + more)
    }

    static func medicine(_ more: String, code: String = "code='11289'", _ attributes: String = "")
        -> String
    {
        let material = "<manufacturedMaterial><code \(code)/></manufacturedMaterial>"
        return statement(
            16,
            "<consumable><manufacturedProduct>\(material)</manufacturedProduct></consumable>"
                + more,
            name: "substanceAdministration", attributes)
    }

    static func policy(_ payer: String) -> String {
        let name = "<representedOrganization><name>\(payer)</name></representedOrganization>"
        return act(
            60,
            statement(
                61, "<performer><assignedEntity>\(name)</assignedEntity></performer>", name: "act"))
    }

    static func implant(_ code: String, _ more: String = "", _ attributes: String = "") -> String {
        let product = """
            <code \(code)/><effectiveTime value="20200105"/><participant><participantRole>
            <id root="2.16.840.1.113883.3.3719" extension="(01)00000000000017(21)SN42"/>
            <playingDevice><code code="14106009" displayName="Pacemaker"/></playingDevice>
            </participantRole></participant>
            """
        return statement(14, product + more, name: "procedure", attributes)
    }

    /// A summary of a day in March 2024, which is also its id, with sections by LOINC code.
    static func summary(
        _ day: Int, by sender: String = "Lakeside", header: String = "",
        _ sections: KeyValuePairs<String, [String]>
    ) -> String {
        let body = sections.map { code, entries in
            let entries = entries.map { "<entry>\($0)</entry>" }.joined()
            return "<component><section><code code='\(code)'/>\(entries)</section></component>"
        }
        let header = """
            <id root="1.2.5" extension="A-1-\(day)"/><code code="34133-9"/>\(header)<custodian>
            <assignedCustodian><representedCustodianOrganization><name>\(sender)</name>
            </representedCustodianOrganization></assignedCustodian></custodian>
            """
        return cda(header: header).replacing("20240301", with: "\(20_240_300 + day)")
            .replacing("<structuredBody>", with: "<structuredBody>" + body.joined())
    }
}
