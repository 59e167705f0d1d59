using Microsoft.CodeAnalysis;

namespace Orchestrator.Generator;

/// <summary>Generates the C# fragments that serialize and deserialize a type.</summary>
internal static class TypeForm
{
    private const string Generics = "global::Orchestrator.Core.Serialization.";

    public static string NameOf(ITypeSymbol type) => type.ToDisplayString(SymbolDisplayFormat.FullyQualifiedFormat);

    /// <summary>A public record's formatter is public, because records in other assemblies call it.</summary>
    public static string DeclarationOf(INamedTypeSymbol type)
    {
        var isPublic = type is { DeclaredAccessibility: Accessibility.Public, ContainingType: null };
        return $"{(isPublic ? "public" : "internal")} readonly struct {FormatterNameOf(type).Split('.').Last()}";
    }

    /// <summary>The struct that writes and reads the type; null when there is none.</summary>
    public static string? FormatterOf(ITypeSymbol type)
    {
        var name = NameOf(type);
        if (type is INamedTypeSymbol { EnumUnderlyingType: { } number })
            return $"{Generics}EnumFormatter<{name}, {NameOf(number)}>";
        if (type is INamedTypeSymbol { IsGenericType: true } generic)
            return FormatterOfGeneric(generic);
        if (IsRecord(type) || IsUnion(type))
            return $"global::{FormatterNameOf((INamedTypeSymbol)type)}";
        if (IsStringId(type))
            return $"{Generics}StringIdFormatter<{name}>";
        return name switch
        {
            "string" => $"{Generics}TextFormatter",
            "global::System.DateTimeOffset" => $"{Generics}MomentFormatter",
            "global::System.TimeSpan" => $"{Generics}BasicFormatter<{name}>",
            _ => NumberOf(type) is null ? null : $"{Generics}BasicFormatter<{name}>",
        };
    }

    /// <summary>The name of a record's or union's formatter, in the type's namespace.</summary>
    public static string FormatterNameOf(INamedTypeSymbol type)
    {
        if (type.ContainingType is not { } outer)
            return $"{type.ContainingNamespace.ToDisplayString()}.{type.Name}Formatter";
        var outerName = FormatterNameOf(outer);
        return $"{outerName.Substring(0, outerName.Length - "Formatter".Length)}_{type.Name}Formatter";
    }

    /// <summary>The suffix of the reader and writer methods for a number, enum or bool; null for other types.</summary>
    public static string? NumberOf(ITypeSymbol type)
    {
        var number = (type as INamedTypeSymbol)?.EnumUnderlyingType ?? type;
        var isInteger = number.SpecialType is >= SpecialType.System_SByte and <= SpecialType.System_UInt64;
        var isBoolOrDouble = number.SpecialType is SpecialType.System_Boolean or SpecialType.System_Double;
        return isInteger || isBoolOrDouble ? number.Name : null; // such as "Int32", for ReadInt32
    }

    /// <summary>The default for a missing required member; null if the type has none.</summary>
    public static string? EmptyOf(ITypeSymbol type)
    {
        if (IsUnion(type))
            return null;
        if (IsRecord(type))
            return $"EmptyRecord.Of<{NameOf(type)}, {FormatterOf(type)}>(depth)";
        if (IsStringId(type))
            return $"{NameOf(type)}.From(\"\")";
        return type.MetadataName switch
        {
            "String" => "\"\"",
            "ImmutableArray`1" => "[]",
            "ImmutableSortedDictionary`2" => $"{FormatterOf(type)}.None",
            _ => "default",
        };
    }

    public static bool IsNullable(ITypeSymbol type) =>
        type.OriginalDefinition.SpecialType == SpecialType.System_Nullable_T;

    private static string? FormatterOfGeneric(INamedTypeSymbol type)
    {
        var item = type.TypeArguments.Last();
        var formatter = type.MetadataName switch
        {
            "Nullable`1" => "NullableFormatter",
            "ImmutableArray`1" => "ImmutableArrayFormatter",
            "ImmutableSortedDictionary`2" when type.TypeArguments[0].SpecialType == SpecialType.System_String =>
                "StringMapFormatter",
            _ => null,
        };
        if (type.MetadataName == "ReadOnlyMemory`1" && item.SpecialType == SpecialType.System_Byte)
            return $"{Generics}BytesFormatter";
        return formatter is not null && FormatterOf(item) is { } inner
            ? $"{Generics}{formatter}<{NameOf(item)}, {inner}>"
            : null;
    }

    private static bool IsRecord(ITypeSymbol type) => !type.IsAbstract && IsMarked(type, "MessagePackObjectAttribute");

    private static bool IsUnion(ITypeSymbol type) => type.IsAbstract && IsMarked(type, "UnionTagAttribute");

    private static bool IsMarked(ITypeSymbol type, string attribute) =>
        type.GetAttributes().Any(found => found.AttributeClass?.Name == attribute);

    private static bool IsStringId(ITypeSymbol type) =>
        type.IsValueType && type.AllInterfaces.Any(found => found.MetadataName == "IStringId`1");
}
