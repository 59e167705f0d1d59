using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives.Templates;

namespace Orchestrator.Core.Templating;

/// <summary>Visits the fields of a container spec that may contain templates.</summary>
public static class ContainerTemplates
{
    /// <summary>False if there is certainly no template. Unlike <see cref="Map"/>, it copies nothing.</summary>
    public static bool MayHaveAny(ContainerSpec spec) =>
        spec.Mounts.Any(MayHaveAny) || HasAction(spec.Hostname) || spec.Env.Any(HasAction);

    public static ContainerSpec Map(ContainerSpec spec, Func<string, string> expand) => spec with
    {
        Hostname = ExpandField("hostname", spec.Hostname, expand),
        Env = [.. spec.Env.Select(entry => MapEnv(entry, expand))],
        Mounts = [.. spec.Mounts.Select(mount => MapMount(mount, expand))],
    };

    public static bool HasAction(string text) => text.Contains("{{", StringComparison.Ordinal);

    private static bool MayHaveAny(Mount mount) => HasAction(mount.Source) || HasAction(mount.Target)
        || mount.Volume is { Labels.IsEmpty: false } or { Driver.Options.IsEmpty: false };

    private static string MapEnv(string entry, Func<string, string> expand) =>
        entry.Split('=', 2) is [var name, var value]
            ? $"{name}={ExpandField($"environment variable {name}", value, expand)}"
            : entry;

    private static Mount MapMount(Mount mount, Func<string, string> expand) => mount with
    {
        Source = ExpandField($"source of mount {mount.Target}", mount.Source, expand),
        Target = ExpandField($"target of mount {mount.Target}", mount.Target, expand),
        Volume = mount.Volume is { } volume ? MapVolume(mount, volume, expand) : null,
    };

    private static VolumeOptions MapVolume(Mount mount, VolumeOptions volume, Func<string, string> expand) =>
        volume with
        {
            Labels = MapValues($"label of mount {mount.Target}", volume.Labels, expand),
            Driver = volume.Driver is { } driver
                ? driver with { Options = MapValues($"driver option of mount {mount.Target}", driver.Options, expand) }
                : null,
        };

    private static ImmutableSortedDictionary<string, string> MapValues(
        string setting, ImmutableSortedDictionary<string, string> values, Func<string, string> expand) =>
        values.SetItems(values.Select(
            pair => KeyValuePair.Create(pair.Key, ExpandField($"{setting}, {pair.Key}", pair.Value, expand))));

    private static string ExpandField(string setting, string text, Func<string, string> expand)
    {
        try
        {
            return expand(text);
        }
        catch (TemplateException e)
        {
            throw new TemplateException($"{setting}: {e.Problem}", e.Position);
        }
    }
}
