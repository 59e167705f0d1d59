using Orchestrator.Core.Names;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>The absolute sources of bind mounts in the short syntax, which Docker Compose creates if they are missing.
/// Only managers know whether a path may have data, so a label lists the sources and they decide.</summary>
internal sealed class ShortBindSources
{
    private readonly HashSet<string> _sources = new(StringComparer.Ordinal);

    /// <summary>Skips the engine's socket, which the agent replaces with a socket of its own.</summary>
    public void Add(string source)
    {
        if (source is not ("/var/run/docker.sock" or "/run/docker.sock"))
            _sources.Add(source);
    }

    /// <summary>Call after <c>volumes_from</c> is resolved, because a <c>pre_start</c> hook mounts first.</summary>
    public void Label(IEnumerable<PlannedService> services)
    {
        foreach (var spec in services.Select(service => service.Spec))
        {
            var containers = (spec.TaskTemplate!.Pod?.Containers ?? []).Select(item => item.ContainerSpec)
                .Append(spec.TaskTemplate.ContainerSpec);
            var sources = containers.SelectMany(container => container?.Mounts ?? []).Select(mount => mount.Source)
                .OfType<string>().Intersect(_sources).Order(StringComparer.Ordinal).ToList();
            if (sources.Count > 0)
                spec.Labels = spec.Labels!.ToImmutableSortedDictionary(StringComparer.Ordinal)
                    .SetItem(LabelNames.CreateSources, string.Join(':', sources));
        }
    }
}
