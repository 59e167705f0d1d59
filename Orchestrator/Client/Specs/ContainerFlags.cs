using System.CommandLine;
using System.Globalization;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Specs;

internal static class ContainerFlags
{
    public static IEnumerable<Option> Options() =>
    [
        Flag.Text("--entrypoint", "Replace the image's entrypoint", "command"),
        Flag.Text("--hostname", "Host name of the container; supports templates such as {{.Task.Slot}}"),
        Flag.Switch("--init", "Run an init process that reaps child processes and forwards signals"),
        Flag.Switch("--read-only", "Mount the container's root file system read-only"),
        Flag.Text("--stop-grace-period", "Time to wait before killing a stopping task (default 10s)", "duration"),
        Flag.Text("--stop-signal", "Signal that stops the container"),
        Flag.Switch("--tty", "Allocate a pseudo-terminal", "-t"),
        Flag.Text("--user", "User name or UID, user[:group]", alias: "-u"),
        Flag.Text("--workdir", "Working directory in the container", alias: "-w"),
        Flag.Text("--oom-score-adj", "OOM killer score adjustment, from -1000 to 1000", "int"),
        Flag.List("--cap-add", "Linux capability to add"),
        Flag.List("--cap-drop", "Linux capability to drop"),
    ];

    public static void Apply(Invocation cli, ServiceSpecDto spec)
    {
        var container = spec.Container();
        if (cli.Text("--entrypoint") is { } entrypoint)
            container.Command = cli.Read("--entrypoint", entrypoint, ShellWords.Split);
        container.Hostname = cli.Text("--hostname") ?? container.Hostname;
        container.StopSignal = cli.Text("--stop-signal") ?? container.StopSignal;
        container.User = cli.Text("--user") ?? container.User;
        container.Dir = cli.Text("--workdir") ?? container.Dir;
        container.StopGracePeriod = cli.Parse("--stop-grace-period", DurationSyntax.ParseWithDays)
            ?? container.StopGracePeriod;
        container.OomScoreAdj = cli.Parse("--oom-score-adj", ParseScore) ?? container.OomScoreAdj;
        if (cli.Has("--init"))
            container.Init = cli.IsOn("--init");
        if (cli.Has("--read-only"))
            container.ReadOnly = cli.IsOn("--read-only");
        if (cli.Has("--tty"))
            container.Tty = cli.IsOn("--tty");
        ApplyCapabilities(cli, container);
    }

    private static long ParseScore(string text) =>
        int.TryParse(text, CultureInfo.InvariantCulture, out var score) && score is >= -1000 and <= 1000
            ? score
            : throw new FormatException($"\"{text}\" is not a number from -1000 to 1000");

    /// <summary>Adding a capability removes it from the drop list, and vice versa.</summary>
    private static void ApplyCapabilities(Invocation cli, ContainerSpecDto container)
    {
        var added = cli.List("--cap-add").Select(name => SecurityOptions.NormalizeCapability(name.Trim())).ToList();
        var dropped = cli.List("--cap-drop").Select(name => SecurityOptions.NormalizeCapability(name.Trim())).ToList();
        if (added.Count == 0 && dropped.Count == 0)
            return;
        if (added.Intersect(dropped, StringComparer.Ordinal).FirstOrDefault() is { } both)
            throw CliException.Usage($"{both} is in both --cap-add and --cap-drop");
        container.CapabilityAdd = Merge(container.CapabilityAdd, added, dropped);
        container.CapabilityDrop = Merge(container.CapabilityDrop, dropped, added);
    }

    private static List<string>? Merge(IReadOnlyList<string>? old, List<string> toAdd, List<string> toRemove)
    {
        var merged = (old ?? []).Except(toRemove, StringComparer.Ordinal).Union(toAdd, StringComparer.Ordinal)
            .Order(StringComparer.Ordinal).ToList();
        return merged.Count == 0 ? null : merged;
    }
}
