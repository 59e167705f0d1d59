using System.CommandLine;
using Orchestrator.Client.Syntax;

namespace Orchestrator.Client.Specs;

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
    public static async Task<ServiceSpecDto> CreateAsync(Invocation cli, CancellationToken ct)
    {
        var spec = Create(cli);
        await FileFlags.AddAsync(cli, cli, "", spec.Container(), ct);
        await PodFlags.AddAsync(cli, suffix: "", spec, ct);
        return spec;
    }

    /// <summary>The part that needs no daemon: without secrets, configs and other containers.</summary>
    public static ServiceSpecDto Create(Invocation cli)
    {
        var environment = Environment(cli);
        var spec = new ServiceSpecDto { Name = cli.Text("--name"), Mode = PlacementFlags.Mode(cli) };
        var container = spec.Container();
        container.Image = cli.Arguments[0];
        container.Args = cli.Arguments.Count > 1 ? cli.Arguments.Skip(1).ToList() : null;
        ApplyCommon(cli, spec);
        foreach (var flag in ListFlags.All(environment.Resolve))
            flag.ApplyCreate(cli, spec);
        PolicyFlags.Apply(cli, spec);
        NetworkFlags.ApplyCreate(cli, spec);
        var files = cli.List("--env-file");
        if (cli.Has("--env-file") || cli.Has("--env"))
            container.Env = cli.Read(
                "--env-file", string.Join(' ', files), _ => environment.Collect(files, cli.List("--env")));
        return spec;
    }

    /// <summary>Changes <paramref name="spec"/> in place.</summary>
    public static async Task UpdateAsync(Invocation cli, ServiceSpecDto spec, CancellationToken ct)
    {
        await PodFlags.UpdateAsync(cli, spec, ct);
        // The flags edit the main container, so the one that --container selects takes its position meanwhile.
        var selected = PodFlags.Selected(cli, spec);
        if (selected is not null)
            PodFlags.Swap(spec, selected);
        var container = spec.Container();
        container.Image = cli.Text("--image") ?? container.Image;
        if (cli.Text("--args") is { } args)
            container.Args = cli.Read("--args", args, ShellWords.Split);
        if (cli.IsOn("--force"))
            spec.Task().ForceUpdate++;
        PlacementFlags.ApplyScale(cli, spec.Mode ??= new ServiceModeDto());
        ApplyCommon(cli, spec);
        foreach (var flag in ListFlags.All(Environment(cli).Resolve))
            flag.ApplyUpdate(cli, spec);
        PolicyFlags.Apply(cli, spec);
        await NetworkFlags.UpdateAsync(cli, spec, ct);
        await FileFlags.UpdateAsync(cli, spec, ct);
        if (selected is not null)
            PodFlags.Swap(spec, selected);
    }

    private static EnvironmentSyntax Environment(Invocation cli) =>
        new(cli.Context.Variable, cli.Context.ReadFile);

    private static void ApplyCommon(Invocation cli, ServiceSpecDto spec)
    {
        ContainerFlags.Apply(cli, spec);
        HealthFlags.Apply(cli, spec);
        PlacementFlags.Apply(cli, spec);
        OptionFlags.Apply(cli, spec);
    }
}
