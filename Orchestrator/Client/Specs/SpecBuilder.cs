using System.CommandLine;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Specs;

/// <summary>Creates or updates a service spec from flags.</summary>
internal static class SpecBuilder
{
    public static IEnumerable<Option> CreateOptions() =>
    [
        Flag.Text("--name", "Name of the service").In(FlagSection.General),
        Flag.Text("--mode", "Service mode: replicated, global, replicated-job, global-job (default replicated)")
            .In(FlagSection.General),
        Flag.List("--env-file", "File of environment variables, one NAME=value per line", "file")
            .In(FlagSection.Container),
        .. CommonOptions(),
        .. ListFlags.All(text => text).Select(flag => flag.CreateOption),
        NetworkFlags.CreateOption.In(FlagSection.Networking),
        .. FileFlags.CreateOptions.In(FlagSection.Storage),
        .. PodFlags.CreateOptions.In(FlagSection.Container),
    ];

    public static IEnumerable<Option> UpdateOptions() =>
    [
        Flag.Text("--image", "New image").In(FlagSection.Image),
        Flag.Text("--args", "New arguments of the command", "command").In(FlagSection.Container),
        Flag.Switch("--force", "Replace the tasks even if nothing changed").In(FlagSection.General),
        Flag.Switch("--rollback", "Roll back to the previous revision").In(FlagSection.General),
        .. CommonOptions(),
        .. ListFlags.All(text => text).SelectMany(flag => flag.UpdateOptions),
        .. NetworkFlags.UpdateOptions.In(FlagSection.Networking),
        .. FileFlags.UpdateOptions.In(FlagSection.Storage),
        .. PodFlags.UpdateOptions.In(FlagSection.Container),
    ];

    private static IEnumerable<Option> CommonOptions() =>
    [
        .. ContainerFlags.Options().In(FlagSection.Container), .. HealthFlags.Options().In(FlagSection.Health),
        .. PolicyFlags.Options(), .. PlacementFlags.Options(), .. ImageFlags.Options().In(FlagSection.Image),
        .. OptionFlags.Options(),
    ];

    /// <summary>The first argument is the image, the others replace its command.</summary>
    public static async Task<ServiceSpecDto> CreateAsync(Invocation run, CancellationToken ct)
    {
        var spec = Create(run);
        await FileFlags.AddAsync(run, run, "", spec.Container(), ct);
        await PodFlags.CreateAsync(run, spec, ct);
        return spec;
    }

    /// <summary>The part that needs no daemon: without secrets, configs and other containers.</summary>
    public static ServiceSpecDto Create(Invocation run)
    {
        var environment = Environment(run);
        var spec = new ServiceSpecDto { Name = run.Text("--name"), Mode = PlacementFlags.Mode(run) };
        var container = spec.Container();
        container.Image = run.Arguments[0];
        container.Args = run.Arguments.Count > 1 ? run.Arguments.Skip(1).ToList() : null;
        ApplyCommon(run, spec);
        foreach (var flag in ListFlags.All(environment.Resolve))
            flag.ApplyCreate(run, spec);
        PolicyFlags.Apply(run, spec);
        NetworkFlags.ApplyCreate(run, spec);
        var files = run.List("--env-file");
        if (run.Has("--env-file") || run.Has("--env"))
            container.Env = run.Read(
                "--env-file", string.Join(' ', files), _ => environment.Collect(files, run.List("--env")));
        return spec;
    }

    /// <summary>Changes <paramref name="spec"/> in place.</summary>
    public static async Task UpdateAsync(Invocation run, ServiceSpecDto spec, CancellationToken ct)
    {
        await PodFlags.UpdateAsync(run, spec, ct);
        // The flags edit the main container, so the one that --container selects takes its position meanwhile.
        var selected = PodFlags.Selected(run, spec);
        if (selected is not null)
            PodFlags.Swap(spec, selected);
        var container = spec.Container();
        container.Image = run.Text("--image") ?? container.Image;
        if (run.Text("--args") is { } args)
            container.Args = run.Read("--args", args, ShellWords.Split);
        if (run.IsOn("--force"))
            spec.Task().ForceUpdate++;
        PlacementFlags.ApplyScale(run, spec.Mode ??= new ServiceModeDto());
        ApplyCommon(run, spec);
        foreach (var flag in ListFlags.All(Environment(run).Resolve))
            flag.ApplyUpdate(run, spec);
        PolicyFlags.Apply(run, spec);
        await NetworkFlags.UpdateAsync(run, spec, ct);
        await FileFlags.UpdateAsync(run, spec, ct);
        if (selected is not null)
            PodFlags.Swap(spec, selected);
    }

    private static EnvironmentSyntax Environment(Invocation run) =>
        new(run.Context.Variable, run.Context.ReadFile);

    private static void ApplyCommon(Invocation run, ServiceSpecDto spec)
    {
        ContainerFlags.Apply(run, spec);
        HealthFlags.Apply(run, spec);
        PlacementFlags.Apply(run, spec);
        OptionFlags.Apply(run, spec);
    }
}
