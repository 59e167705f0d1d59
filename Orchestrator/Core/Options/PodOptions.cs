using Orchestrator.Core.Model;
using Orchestrator.Core.Names;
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
        RequiredFormat = Formats.Pods,
        RequiredCapability = AgentCapabilities.Pods,
    };

    public static readonly ServiceOption<bool> SharesPid = new("swarmnet.share-pid", Switch, "false")
    {
        Flag = "--share-pid",
        Help = "Give the containers of each task one PID namespace",
        ActiveWhen = isOn => isOn,
        ReplacesTasks = true,
        RequiredFormat = Formats.Pods,
        RequiredCapability = AgentCapabilities.Pods,
    };

    public static readonly ServiceOption<string> PreStop = new("swarmnet.pre-stop", CommandLine())
    {
        Flag = "--pre-stop",
        Help = "Command to run before the stop signal, within the grace period: a shell line or a JSON array",
        ActiveWhen = text => text.Length > 0,
        ReplacesTasks = true,
        RequiredFormat = Formats.Pods,
        RequiredCapability = AgentCapabilities.Pods,
    };

    public static readonly ServiceOption<TimeSpan> PreStopSleep = new("swarmnet.pre-stop-sleep", Duration(), "0s")
    {
        Flag = "--pre-stop-sleep",
        Help = "Delay before the stop signal, within the grace period",
        ActiveWhen = time => time > TimeSpan.Zero,
        ReplacesTasks = true,
        RequiredFormat = Formats.Pods,
        RequiredCapability = AgentCapabilities.Pods,
    };

    public static ImmutableArray<ServiceOption> All { get; } = [MainName, SharesPid, PreStop, PreStopSleep];

    /// <returns>the program and its arguments; empty if the container has no pre-stop command</returns>
    public static ImmutableArray<string> PreStopCommand(IReadOnlyDictionary<string, string> options) =>
        PreStop.Read(options) switch
        {
            "" => [],
            var text => IsArray(text) ? ProbeSyntax.ArgumentsOf(text) : ["/bin/sh", "-c", text],
        };

    private static OptionType<string> CommandLine() => new("command", text =>
        text.Contains('\0', StringComparison.Ordinal) || (IsArray(text.Trim()) && ProbeSyntax.ArgumentsOf(text).IsEmpty)
            ? new("", "a shell command, or a JSON array such as [\"nginx\", \"-s\", \"quit\"]")
            : new(text.Trim()))
    {
        Empty = "",
    };

    /// <summary>A shell command may also start with <c>[</c>, but then a space follows and it is not JSON.</summary>
    private static bool IsArray(string text) => text is ['[', '"' or ']', ..] || !ProbeSyntax.ArgumentsOf(text).IsEmpty;
}
