using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Linux;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Reads <see cref="ContainerFacts"/> from an inspection, which has the effective configuration.</summary>
internal static class FactsReader
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    /// <returns>null if the container has no writable mount</returns>
    public static ContainerFacts? Read(Engine.ContainerInspectResponse details, string name)
    {
        ImmutableArray<string> targets = [.. WritableMountsOf(details).Select(mount => mount.Destination)];
        return details.Config is not { } config || targets.IsEmpty ? null : new()
        {
            Name = name, Image = config.Image ?? "", Entrypoint = [.. config.Entrypoint ?? []],
            Command = [.. config.Cmd ?? []], Variables = [.. (config.Env ?? []).Select(WithoutSecret)],
            WritableTargets = targets,
        };

        string WithoutSecret(string variable) => variable.Split('=', 2) is [var key, var value]
            && !(value.All(letter => char.IsLetterOrDigit(letter) || letter is '/' or '.' or '-' or '_')
                && value is ['/', ..] && targets.Any(target => MountSources.IsWithin(value, target)))
            ? key
            : variable;
    }

    /// <summary>Only a network file system hangs, so all paths count as shared after a timeout.</summary>
    public static async Task<ImmutableArray<string>> FindSharedPathsAsync(
        Engine.ContainerInspectResponse details, ContainerFacts facts, TimeProvider time)
    {
        try
        {
            return await Task.Run(() => SharedOf(details, facts)).WaitAsync(Timeout, time);
        }
        catch (TimeoutException)
        {
            return [.. facts.Paths()];
        }
    }

    private static ImmutableArray<string> SharedOf(Engine.ContainerInspectResponse details, ContainerFacts facts) =>
    [
        .. from mount in WritableMountsOf(details)
           where mount is { Type: "bind", Source: not null }
           from path in facts.Paths()
           where facts.WritableTargets.Where(target => MountSources.IsWithin(path, target))
               .MaxBy(target => target.Length) == mount.Destination
           where FileSystems.IsShared(mount.Source + path[mount.Destination.Length..])
           select path,
    ];

    private static IEnumerable<Engine.MountPoint> WritableMountsOf(Engine.ContainerInspectResponse details) =>
        (details.Mounts ?? []).Where(mount => mount is { RW: true, Destination: not null });
}
