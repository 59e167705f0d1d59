using System.Globalization;

namespace Orchestrator.Executable.Configuration;

/// <summary>Parses the host's resource settings. An invalid value throws a <see cref="FormatException"/>.</summary>
internal static class HostResources
{
    private const int MaxLength = 63;
    private const int MaxGeneric = 256;

    /// <summary><c>cpu=0.5</c>, <c>memory=512m</c>, or both with a comma.</summary>
    public static NodeResources Reserve(string text) => Sum(CsvFields.ParsePairs(text).Select(pair => pair switch
    {
        ("cpu", { } cpus) => new NodeResources { NanoCpus = SizeSyntax.ParseNanoCpus(cpus) },
        ("memory", { } bytes) => new NodeResources { MemoryBytes = SizeSyntax.ParseBytes(bytes) },
        _ => throw new FormatException("expected cpu=NUMBER,memory=SIZE, such as cpu=0.5,memory=512m"),
    }));

    public static NodeResources Sum(IEnumerable<NodeResources> parts) =>
        parts.Aggregate(new NodeResources(), (sum, part) => sum with
        {
            NanoCpus = Plus(sum.NanoCpus, part.NanoCpus), MemoryBytes = Plus(sum.MemoryBytes, part.MemoryBytes),
        });

    /// <exception cref="OptionException">too many resources, or a kind with both a count and named units</exception>
    public static ImmutableArray<GenericResource> Checked(IEnumerable<GenericResource> resources)
    {
        ImmutableArray<GenericResource> all = [.. resources.Distinct()];
        if (all.Length > MaxGeneric)
            throw new OptionException($"--generic-resource: {all.Length} resources exceed the limit of {MaxGeneric}");
        if (all.GroupBy(resource => resource.Kind)
            .FirstOrDefault(kind => kind.Select(unit => unit.Unit.Length > 0).Distinct().Count() > 1) is { } mixed)
            throw new OptionException(
                $"--generic-resource: '{mixed.Key}' has both a count and named units: use only one form");
        return all;
    }

    private static long Plus(long left, long other) => left > long.MaxValue - other ? long.MaxValue : left + other;

    /// <summary>A count (<c>ssd=3</c>), a named unit (<c>gpu=uuid1</c>) or a device (<c>tty=/dev/ttyS0</c>).</summary>
    public static GenericResource Generic(string text)
    {
        var equals = text.IndexOf('=', StringComparison.Ordinal);
        var (kind, value) = equals < 0 ? (text, "") : (text[..equals], text[(equals + 1)..]);
        if (!IsName(kind) || !(IsName(value) || (DevicePath.IsValid(value) && IsName(value.Replace('/', '-')))))
            throw new FormatException("expected KIND=NUMBER, KIND=NAME or KIND=DEVICE, such as ssd=3, gpu=uuid1 or "
                + $"tty=/dev/ttyS0; each part may have up to {MaxLength} letters, digits and the characters -_.:");
        return long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
            ? new GenericResource { Kind = kind, Count = count }
            : new GenericResource { Kind = kind, Unit = value };
    }

    private static bool IsName(string text) => text.Length is > 0 and <= MaxLength
        && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.' or ':');
}
