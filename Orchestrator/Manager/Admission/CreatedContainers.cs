using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Admission;

/// <summary>Completes admission with the <see cref="ContainerFacts"/> of a node: only a created container shows the
/// configuration of a private or local image. Pure.</summary>
internal static class CreatedContainers
{
    /// <summary>Replaces the facts by their results. A stored result stays, and so does one from an older node.
    /// </summary>
    public static TaskStatus Resolve(TaskStatus reported, TaskStatus stored, TaskTemplate template)
    {
        return reported with
        {
            Facts = [],
            Claim = stored.Claim ?? reported.Claim ?? (FactsOf("") is { } main ? ClaimOf(main) : null),
            Volumes = ImmutableArray.CreateRange(
                reported.Volumes, volume => IsOfDatabase(volume) ? volume with { IsOfDatabase = true } : volume),
        };

        bool IsOfDatabase(ImageVolume volume) =>
            stored.Volumes.Any(known => known.IsOfDatabase && known.EngineName == volume.EngineName)
            || (FactsOf(volume.Container) is { } facts
                && DatabaseServers.KindOf(SpecOf(facts)) is not (DatabaseKind.None or DatabaseKind.Redis));

        ContainerFacts? FactsOf(string name)
        {
            var spec = template.PodContainer(name)?.Container ?? template.Container;
            return reported.Facts.FirstOrDefault(item => item.Name == name) is not { } facts ? null : facts with
            {
                Entrypoint = facts.Entrypoint.IsEmpty ? spec.Command : facts.Entrypoint,
                Command = facts.Command.IsEmpty ? spec.Args : facts.Command,
            };
        }
    }

    /// <returns>the names of the foreign containers that are database servers on the files of the task's server
    /// </returns>
    public static IEnumerable<string> SecondServersAmong(SharedWriters writers)
    {
        var own = SpecOf(writers.Task);
        var claims = writers.Claims.RemoveAll(claim => claim.Server == DatabaseKind.None);
        if (claims.IsEmpty && ClaimOf(writers.Task.Facts) is { Scope: ClaimScope.All } revealed)
            claims = [revealed];
        return
            from claim in claims
            from mount in SingleWriter.MountsOf(new() { Container = own }, claim)
            let data = new DataDirectory(mount, claim.Path) { IsAssumed = claim.IsPathAssumed }
            from other in writers.Foreign
            where ClaimOf(other.Facts)?.Server == claim.Server
                && other.Mounts.Any(used => used.Source == mount.Source || used.Source == data.Location().Source)
                && MayUseSameFiles(own, data, SpecOf(other), claim.Server)
            select other.Facts.Name;
    }

    private static WriterClaim? ClaimOf(ContainerFacts facts) =>
        DatabaseServers.ClaimOf(SpecOf(facts)) is not { } claim ? null : claim with
        {
            IsOnSharedFileSystem = facts.SharedPaths.Any(path => claim.Target.Length == 0
                ? DatabaseServers.IsUsualDataTarget(path)
                : path == claim.Target || MountSources.Normalize(path) == claim.Target + claim.Path),
        };

    /// <summary>True unless the foreign server's data directory is known, and is not the task's.</summary>
    private static bool MayUseSameFiles(
        ContainerSpec task, DataDirectory taskData, ContainerSpec foreign, DatabaseKind server)
    {
        // An option such as "-c config_file=…" may select any directory.
        if (DataDirectories.Of(foreign, server) is not { } foreignData || DataDirectories.MayBeOverridden(foreign))
            return true;
        if (foreignData.Location() == taskData.Location())
            return true;
        // If either path is only a guess, such as the usual image's default, sharing the volume is enough.
        var isGuess = taskData.IsAssumed || foreignData.IsAssumed || DataDirectories.MayBeOverridden(task);
        return isGuess && foreignData.Mount.Source == taskData.Mount.Source;
    }

    /// <summary>A shell's script is split into words, so that its flags are found.</summary>
    private static ContainerSpec SpecOf(WritingContainer writer) => SpecOf(writer.Facts) with
    {
        Args = [.. writer.Facts.Command.SelectMany(script => script.Split(' '))], Mounts = writer.Mounts,
    };

    private static ContainerSpec SpecOf(ContainerFacts facts) => new()
    {
        Image = facts.Image, Command = facts.Entrypoint, Args = facts.Command, Env = facts.Variables,
        Mounts = [.. facts.WritableTargets.Select(target => new Mount { Source = target, Target = target })],
    };
}
