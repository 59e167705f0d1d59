using System.CommandLine;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Specs;

/// <summary>The flags for a service's init containers and sidecars.</summary>
internal static class PodFlags
{
    public const string Container = "--container";

    private const string Forms = "name=NAME,image=IMAGE,args=WORDS,scratch=NAME:PATH,\n"
        + "and container flags without their dashes, such as env=A=1";

    private static readonly ImmutableArray<(string Flag, string Kind)> Kinds =
        [("--init-container", PodContainerDto.Init), ("--sidecar", PodContainerDto.Sidecar)];

    public static IEnumerable<Option> CreateOptions =>
    [
        Flag.List("--init-container", $"Container that completes before the main one starts: {Forms}", "container"),
        Flag.List("--sidecar", $"Container that runs beside the main one: {Forms}", "container"),
    ];

    public static IEnumerable<Option> UpdateOptions =>
    [
        Flag.Text(Container, "Apply --image and the other container flags to this init container or sidecar", "name"),
        Flag.List("--init-container-add", $"Add or replace an init container: {Forms}", "container"),
        Flag.List("--init-container-rm", "Remove an init container by its name", "name"),
        Flag.List("--sidecar-add", $"Add or replace a sidecar: {Forms}", "container"),
        Flag.List("--sidecar-rm", "Remove a sidecar by its name", "name"),
    ];

    public static IReadOnlyList<PodContainerDto> PodContainers(this ServiceSpecDto spec) =>
        spec.TaskTemplate?.Pod?.Containers ?? [];

    public static Task UpdateAsync(Invocation cli, ServiceSpecDto spec, CancellationToken ct)
    {
        foreach (var (flag, kind) in Kinds)
        {
            var names = cli.List($"{flag}-rm");
            var removed = spec.PodContainers().Where(item => item.Kind == kind && names.Contains(item.Name)).ToList();
            ListFlag.WarnIfMissing(cli, $"{flag}-rm", names.Except(removed.Select(item => item.Name!)));
            // Send the pod even if it is empty, because an update without a pod keeps the stored containers.
            if (removed.Count > 0)
                spec.Task().Pod = new PodDto { Containers = [.. spec.PodContainers().Except(removed)] };
        }
        return AddAsync(cli, "-add", spec, ct);
    }

    /// <returns>the container that <c>--container</c> selects; null for the main container</returns>
    public static PodContainerDto? Selected(Invocation cli, ServiceSpecDto spec)
    {
        var main = PodOptions.MainName.Read(spec.Labels);
        if (cli.Text(Container) is not { } name)
            return null;
        var container = spec.PodContainers().FirstOrDefault(item => item.Name == name);
        if (container is not null || name == main)
            return container;
        throw new CliException(
            ExitCode.NotFound, $"service {spec.Name} has no container {name}", null,
            $"Its containers: {string.Join(", ", spec.PodContainers().Select(item => item.Name).Prepend(main))}");
    }

    /// <summary>Swaps the container's settings with those of the main container, so that the container flags apply to
    /// it. A second call swaps them back.</summary>
    public static void Swap(ServiceSpecDto spec, PodContainerDto container)
    {
        var task = spec.Task();
        (task.ContainerSpec, container.ContainerSpec) = (container.ContainerSpec, task.ContainerSpec);
        (task.Resources, container.Resources) = (container.Resources, task.Resources);
        var labels = (spec.Labels ?? ImmutableSortedDictionary<string, string>.Empty)
            .ToLookup(label => PerContainerOptions.Contains(label.Key));
        spec.Labels = labels[false].Concat(container.Options ?? ImmutableSortedDictionary<string, string>.Empty)
            .ToImmutableSortedDictionary(StringComparer.Ordinal);
        container.Options = labels[true].ToImmutableSortedDictionary(StringComparer.Ordinal);
    }

    public static async Task AddAsync(Invocation cli, string suffix, ServiceSpecDto spec, CancellationToken ct)
    {
        var all = spec.PodContainers().ToList();
        var added = new List<(PodContainerDto Container, string? Before)>();
        foreach (var (flag, kind) in Kinds)
            foreach (var fields in cli.ParseEach(flag + suffix, text => PodContainerFields.Parse(cli, text)))
            {
                if (added.Exists(item => item.Container.Name == fields.Name))
                    throw CliException.Usage($"two containers have the name {fields.Name}");
                added.Add((await fields.BuildAsync(cli, kind, ct), fields.Before));
                AddOrReplace(all, added[^1].Container);
            }
        foreach (var (container, before) in added.Where(item => item.Before is not null))
        {
            all.Remove(container);
            var index = all.FindIndex(item => item.Name == before);
            if (index < 0)
                throw CliException.Usage($"before={before}: there is no other init container or sidecar of that name");
            all.Insert(index, container);
        }
        if (added.Count == 0)
            return;
        spec.Task().Pod = new PodDto { Containers = all };
        ShareScratchOptions(spec);
    }

    /// <summary>Copies a scratch (emptyDir) volume's options to each of its mounts, as the API requires.</summary>
    private static void ShareScratchOptions(ServiceSpecDto spec)
    {
        var mounts = spec.Mounts().Where(mount => mount.IsScratch());
        foreach (var drivers in mounts.GroupBy(mount => mount.Source, mount => mount.VolumeOptions!.DriverConfig!))
            foreach (var driver in drivers)
                driver.Options ??= drivers.FirstOrDefault(other => other.Options is not null)?.Options;
    }

    /// <summary>A replaced container keeps its position. A new init container follows the other ones.</summary>
    private static void AddOrReplace(List<PodContainerDto> all, PodContainerDto container)
    {
        var index = all.FindIndex(item => item.Name == container.Name);
        if (index >= 0)
            all[index] = container;
        else if (container.Kind == PodContainerDto.Init)
            all.Insert(all.FindLastIndex(item => item.Kind == PodContainerDto.Init) + 1, container);
        else
            all.Add(container);
    }
}
