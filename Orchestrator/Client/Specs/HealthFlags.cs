using System.CommandLine;

namespace Orchestrator.Client.Specs;

internal static class HealthFlags
{
    private const string None = "NONE";

    private static readonly string[] SettingFlags =
    [
        "--health-cmd", "--health-interval", "--health-retries", "--health-start-interval", "--health-start-period",
        "--health-timeout",
    ];

    public static IEnumerable<Option> Options() =>
    [
        Flag.Text("--health-cmd", "Command of the health check", "command"),
        Flag.Text("--health-interval", "Time between health checks", "duration"),
        Flag.Text("--health-retries", "Consecutive health check failures before a task is unhealthy", "int"),
        Flag.Text("--health-start-interval", "Time between health checks during the start period", "duration"),
        Flag.Text("--health-start-period", "Startup time during which health check failures are ignored", "duration"),
        Flag.Text("--health-timeout", "Timeout of each health check", "duration"),
        Flag.Switch("--no-healthcheck", "Disable the image's health check"),
    ];

    public static void Apply(Invocation cli, ServiceSpecDto spec)
    {
        var given = SettingFlags.Where(cli.Has).ToList();
        if (cli.IsOn("--no-healthcheck"))
        {
            if (given.Count > 0)
                throw CliException.Usage($"--no-healthcheck and {given[0]} are mutually exclusive");
            spec.Container().Healthcheck = new HealthcheckDto { Test = [None] };
            return;
        }
        if (given.Count == 0)
            return;
        var health = spec.Health();
        if (health.Test is [None])
            health.Test = null;
        if (cli.Text("--health-cmd") is { } command)
            health.Test = command.Length > 0 ? ["CMD-SHELL", command] : null;
        health.Interval = cli.Parse("--health-interval", DurationSyntax.ParseNanoseconds) ?? health.Interval;
        health.StartInterval = cli.Parse("--health-start-interval", DurationSyntax.ParseNanoseconds)
            ?? health.StartInterval;
        health.StartPeriod = cli.Parse("--health-start-period", DurationSyntax.ParseNanoseconds) ?? health.StartPeriod;
        health.Timeout = cli.Parse("--health-timeout", DurationSyntax.ParseNanoseconds) ?? health.Timeout;
        health.Retries = (int)Math.Min(cli.Count("--health-retries") ?? (ulong)health.Retries, int.MaxValue);
    }
}
