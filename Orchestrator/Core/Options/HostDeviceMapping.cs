using Orchestrator.Core.Model;

namespace Orchestrator.Core.Options;

/// <summary>A device of the host in a container: <c>HOST[:CONTAINER][:rwm]</c>.</summary>
public sealed record HostDeviceMapping(string Source, string Target, string Permissions)
{
    public const string Syntax = "/dev/NAME[:CONTAINER_PATH][:rwm]";

    private const string AllPermissions = "rwm";
    private const int MaxCount = 64;

    internal static OptionType<ImmutableArray<HostDeviceMapping>> ListType =>
        new("device", ParseList) { Empty = [], FlagKind = FlagKind.EditableList };

    /// <returns>null if the text is not valid</returns>
    public static HostDeviceMapping? Parse(string text)
    {
        HostDeviceMapping? device = text.Split(':') switch
        {
            [var source] => new(source, source, AllPermissions),
            [var source, ['/', ..] target] => new(source, target, AllPermissions),
            [var source, var permissions] => new(source, source, permissions),
            [var source, ['/', ..] target, var permissions] => new(source, target, permissions),
            _ => null,
        };
        return device is { Permissions.Length: > 0 } && DevicePath.Is(device.Source)
            && device.Permissions.Intersect(AllPermissions).Count() == device.Permissions.Length
            && !text.Any(c => c == ',' || char.IsControl(c))
                ? device
                : null;
    }

    private static ParsedValue<ImmutableArray<HostDeviceMapping>> ParseList(string text)
    {
        var items = text.Split(',', StringSplitOptions.TrimEntries);
        ImmutableArray<HostDeviceMapping> devices = [.. items.Select(Parse).OfType<HostDeviceMapping>()];
        var expected = devices.Length != items.Length ? $"a comma-separated list of {Syntax}"
            : devices.Length > MaxCount ? $"at most {MaxCount} devices"
            : devices.DistinctBy(device => device.Target).Count() != devices.Length ? "each container path only once"
            : null;
        return new(devices, expected);
    }
}
