using Orchestrator.Core.Model;
using static Orchestrator.Core.Options.OptionTypes;

namespace Orchestrator.Core.Options;

/// <summary>The <see cref="ServiceOptions"/> for the life cycle of a task's containers.</summary>
public static class PodOptions
{
    public static readonly ServiceOption<string> MainName = new("swarmnet.container-name", Text("name"), "main")
    {
        Flag = "--container-name",
        Help = "Name by which logs and exec select the main container",
        ActiveWhen = name => name != "main",
        ReplacesTasks = false,
    };

    public static readonly ServiceOption<bool> SharesPid = TemplateOption(
        "swarmnet.share-pid", "--share-pid", Switch,
        help: "Give the containers of each task one PID namespace",
        defaultText: "false", activeWhen: isOn => isOn);

    public static readonly ServiceOption<string> PreStop = TemplateOption(
        "swarmnet.pre-stop", "--pre-stop", CommandLine(),
        help: "Command to run before the stop signal, within the grace period: a shell line or a JSON array",
        activeWhen: text => text.Length > 0);

    public static readonly ServiceOption<TimeSpan> PreStopSleep = TemplateOption(
        "swarmnet.pre-stop-sleep", "--pre-stop-sleep", Duration(),
        help: "Delay before the stop signal, within the grace period",
        defaultText: "0s", activeWhen: time => time > TimeSpan.Zero);

    public static ImmutableArray<ServiceOption> All { get; } = [MainName, SharesPid, PreStop, PreStopSleep];

    /// <returns>the program and its arguments; empty if the container has no pre-stop command</returns>
    public static ImmutableArray<string> PreStopCommand(IReadOnlyDictionary<string, string> options) =>
        PreStop.Read(options) switch
        {
            "" => [],
            var text => IsArray(text) ? ProbeSyntax.ArgumentsOf(text) : ["/bin/sh", "-c", text],
        };

    /// <summary>Declares an option whose change replaces the tasks.</summary>
    internal static ServiceOption<T> TemplateOption<T>(
        string label, string flag, OptionType<T> type, string help, Func<T, bool> activeWhen,
        string? defaultText = null, Func<ServiceSpec, string?>? conflict = null) => new(label, type, defaultText)
    {
        Flag = flag,
        Help = help,
        ActiveWhen = activeWhen,
        ReplacesTasks = true,
        Conflict = conflict,
    };

    private static OptionType<string> CommandLine() => new("command", text =>
        text.Contains('\0', StringComparison.Ordinal) || (IsArray(text.Trim()) && ProbeSyntax.ArgumentsOf(text).IsEmpty)
            ? new("", "a shell command, or a JSON array such as [\"nginx\", \"-s\", \"quit\"]")
            : new(text.Trim()))
    {
        Empty = "",
        IsConfidential = true,
    };

    /// <summary>A shell command may also start with <c>[</c>, but then a space follows and it is not JSON.</summary>
    private static bool IsArray(string text) => text is ['[', '"' or ']', ..] || !ProbeSyntax.ArgumentsOf(text).IsEmpty;
}
