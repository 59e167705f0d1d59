using System.CommandLine;
using System.Globalization;

namespace Orchestrator.Client.Specs;

internal static class PolicyFlags
{
    private const string UpdateOrderNote = "\nDrains and rebalancing also follow this order. Without a stated order, "
        + "they start\nthe new task first, unless it is exclusive or has a writable mount.";

    public static IEnumerable<Option> Options() =>
    [
        .. RestartOptions().In(FlagSection.Restart),
        .. Rollout("update", "update", "pause, continue, rollback", UpdateOrderNote).In(FlagSection.Update),
        .. Rollout("rollback", "roll back", "pause, continue", orderNote: "").In(FlagSection.Update),
    ];

    private static IEnumerable<Option> RestartOptions() =>
    [
        Flag.Text("--restart-condition", "When to restart a task: none, on-failure, any (default any)", "condition"),
        Flag.Text("--restart-delay", "Delay before a restart; grows with repeated failures (default 5s)", "duration"),
        Flag.Text("--restart-max-attempts", "Maximum number of restarts (default: no limit)", "uint"),
        Flag.Text("--restart-window", "Period in which restarts count toward --restart-max-attempts", "duration"),
    ];

    private static IEnumerable<Option> Rollout(string prefix, string verb, string actions, string orderNote) =>
    [
        Flag.Text($"--{prefix}-parallelism", $"Number of tasks to {verb} at once; 0 means all (default 1)", "uint"),
        Flag.Text($"--{prefix}-delay", $"Delay between task {prefix}s (default 0s)", "duration"),
        Flag.Text($"--{prefix}-monitor", $"Time to monitor each task for failure after its {prefix} (default 5s)",
            "duration"),
        Flag.Text($"--{prefix}-order", $"Order of each task's {prefix}: stop-first or start-first."
            + "\nThe default is start-first for a service with a domain that can run two tasks, otherwise stop-first."
            + "\nstop-first stops the old task once the new one is prepared, start-first once it is running."
            + orderNote),
        Flag.Text($"--{prefix}-failure-action", $"Action when the {prefix} fails: {actions} (default pause)"),
        Flag.Text($"--{prefix}-max-failure-ratio",
            $"Fraction of tasks that may fail during the {prefix}, from 0 to 1 (default 0)", "float"),
    ];

    public static void Apply(Invocation cli, ServiceSpecDto spec)
    {
        ApplyRestart(cli, spec);
        spec.UpdateConfig = Rollout(cli, "--update-", spec.UpdateConfig, ["pause", "continue", "rollback"]);
        spec.RollbackConfig = Rollout(cli, "--rollback-", spec.RollbackConfig, ["pause", "continue"]);
    }

    private static void ApplyRestart(Invocation cli, ServiceSpecDto spec)
    {
        if (!RestartOptions().Any(option => cli.Has(option.Name)))
            return;
        var policy = spec.Task().RestartPolicy ??= new RestartPolicyDto();
        policy.Condition = cli.Choice("--restart-condition", "none", "on-failure", "any") ?? policy.Condition;
        policy.Delay = cli.Parse("--restart-delay", DurationSyntax.ParseWithDays) ?? policy.Delay;
        policy.MaxAttempts = cli.Count("--restart-max-attempts") ?? policy.MaxAttempts;
        policy.Window = cli.Parse("--restart-window", DurationSyntax.ParseWithDays) ?? policy.Window;
    }

    private static UpdateConfigDto? Rollout(Invocation cli, string prefix, UpdateConfigDto? old, string[] actions)
    {
        string[] names = ["parallelism", "delay", "monitor", "order", "failure-action", "max-failure-ratio"];
        if (!names.Any(name => cli.Has(prefix + name)))
            return old;
        // Docker's CLI also sets stop-first, which would override the defaults for domains and drains.
        var config = old ?? new UpdateConfigDto { Parallelism = 1, FailureAction = "pause", Order = "" };
        config.Parallelism = cli.Count(prefix + "parallelism") ?? config.Parallelism;
        config.Delay = cli.Parse(prefix + "delay", DurationSyntax.ParseWithDays) ?? config.Delay;
        config.Monitor = cli.Parse(prefix + "monitor", DurationSyntax.ParseWithDays) ?? config.Monitor;
        config.Order = cli.Choice(prefix + "order", "stop-first", "start-first") ?? config.Order;
        config.FailureAction = cli.Choice(prefix + "failure-action", actions) ?? config.FailureAction;
        config.MaxFailureRatio = cli.Parse(prefix + "max-failure-ratio", ParseRatio) ?? config.MaxFailureRatio;
        return config;
    }

    private static double ParseRatio(string text) =>
        double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var ratio)
            && ratio is >= 0 and <= 1
            ? ratio
            : throw new FormatException($"\"{text}\" is not a number from 0 to 1");
}
