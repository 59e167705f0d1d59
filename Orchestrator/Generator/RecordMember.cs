using Microsoft.CodeAnalysis;

namespace Orchestrator.Generator;

/// <summary>A property with a MessagePack <c>[Key]</c>, and the generated statements that write and read it.</summary>
internal sealed class RecordMember(IPropertySymbol property, int slot)
{
    /// <summary>Every gap below the highest key costs a byte in every record.</summary>
    private const int MaxSlot = 255;

    private readonly string _type = TypeForm.NameOf(property.Type);
    private readonly string? _formatter = TypeForm.FormatterOf(property.Type);

    /// <summary>The value of its key, which is its index in the record's serialized array.</summary>
    public int Slot => slot;

    /// <summary>The keyed properties of a record, its own and the inherited ones, by slot.</summary>
    public static IReadOnlyList<RecordMember> Of(INamedTypeSymbol record, ICollection<string> errors)
    {
        var members = new SortedDictionary<int, RecordMember>();
        foreach (var property in PropertiesOf(record))
        {
            if (KeyOf(property) is not { } key)
            {
                if (property.SetMethod is { DeclaredAccessibility: Accessibility.Public })
                    errors.Add(CompileError.Of(property, "can be set but has no [Key], so its value would be lost"));
                continue;
            }
            var member = new RecordMember(property, key.Value as int? ?? -1);
            if (member.Problem(members) is { } reason)
                errors.Add(CompileError.Of(property, reason));
            else
                members.Add(member.Slot, member);
        }
        return [.. members.Values];
    }

    public string Write()
    {
        var value = $"value.{property.Name}";
        if (TypeForm.NumberOf(property.Type) is { } number)
            return $"writer.Write{number}({Cast((property.Type as INamedTypeSymbol)?.EnumUnderlyingType)}{value});";
        return property.Type.IsReferenceType
            ? $"if ({value} is {{ }} v{slot}) default({_formatter}).Serialize(ref writer, v{slot}); "
                + "else writer.WriteNil();"
            : $"default({_formatter}).Serialize(ref writer, {value});";
    }

    /// <summary>A missing or nil slot keeps the initializer's value; a required member gets the empty value.</summary>
    public string Read()
    {
        var value = TypeForm.NumberOf(property.Type) is { } number
            ? $"{Cast(property.Type.TypeKind == TypeKind.Enum ? property.Type : null)}reader.Read{number}()"
            : $"default({_formatter}).Deserialize(ref reader, depth)";
        var present = TypeForm.IsNullable(property.Type) ? "" : " && !reader.TryReadNil()";
        var missing = property.IsRequired ? $" else {Set(TypeForm.EmptyOf(property.Type)!)}" : "";
        return $"if (slots > {slot}{present}) {Set(value)}{missing}";
    }

    /// <summary>Declares an accessor for the init-only setter.</summary>
    public string Setter() => $"""
        [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_{property.Name}")]
            private static extern void Set{slot}({ByReference}{TypeForm.NameOf(property.ContainingType)} record, {_type} value);
        """;

    private string ByReference => property.ContainingType.IsValueType ? "ref " : "";

    private string Set(string value) => $"Set{slot}({ByReference}record, {value});";

    private static string Cast(ITypeSymbol? type) => type is null ? "" : $"({TypeForm.NameOf(type)})";

    private string? Problem(SortedDictionary<int, RecordMember> others)
    {
        if (slot is < 0 or > MaxSlot)
            return $"needs a key from 0 to {MaxSlot}";
        if (others.ContainsKey(slot))
            return $"shares key {slot} with another property";
        if (property.GetMethod is null || property.SetMethod is null)
            return "has a [Key] but cannot be both read and set";
        if (_formatter is null)
            return $"has a type that cannot be written as MessagePack: mark a record with [MessagePackObject], "
                + "an abstract one with [UnionTag], or use a type that TypeForm knows";
        return property.IsRequired && TypeForm.EmptyOf(property.Type) is null
            ? "cannot be required: there is no empty value for data that lacks it"
            : null;
    }

    private static IEnumerable<IPropertySymbol> PropertiesOf(INamedTypeSymbol? type)
    {
        for (; type is not null; type = type.BaseType)
            foreach (var property in type.GetMembers().OfType<IPropertySymbol>())
                if (property is { IsStatic: false, IsIndexer: false, IsOverride: false })
                    yield return property;
    }

    private static TypedConstant? KeyOf(IPropertySymbol property) => property.GetAttributes()
        .FirstOrDefault(attribute => attribute.AttributeClass?.Name == "KeyAttribute")?.ConstructorArguments[0];
}
