using System.CommandLine;

namespace Orchestrator.Client.Specs;

internal static class HealthFlags
{
    public static IEnumerable<Option> Options() =>
        [.. Settings(), Flag.Switch("--no-healthcheck", "Disable the image's health check")];

    private static IEnumerable<Option> Settings() =>
    [
        Flag.Text("--health-cmd", "Command of the health check", "command"),
        Flag.Text("--health-interval", "Time between health checks", "duration"),
        Flag.Text("--health-retries", "Consecutive health check failures before a task is unhealthy", "int"),
        Flag.Text("--health-start-interval", "Time between health checks during the start period", "duration"),
        Flag.Text("--health-start-period", "Startup time during which health check failures are ignored", "duration"),
        Flag.Text("--health-timeout", "Timeout of each health check", "duration"),
    ];

    public static void Apply(Invocation cli, ServiceSpecDto spec)
    {
        var given = Settings().Select(option => option.Name).Where(cli.Has).ToList();
        if (cli.IsOn("--no-healthcheck"))
        {
            if (given.Count > 0)
                throw CliException.Usage($"--no-healthcheck and {given[0]} are mutually exclusive");
            spec.Container().Healthcheck = new HealthcheckDto { Test = ["NONE"] };
            return;
        }
        if (given.Count == 0)
            return;
        var health = spec.Container().Healthcheck ??= new HealthcheckDto();
        if (health.Test is ["NONE"])
            health.Test = null;
        if (cli.Text("--health-cmd") is { } command)
            health.Test = command.Length > 0 ? ["CMD-SHELL", command] : null;
        health.Interval = cli.Parse("--health-interval", DurationSyntax.ParseWithDays) ?? health.Interval;
        health.StartInterval = cli.Parse("--health-start-interval", DurationSyntax.ParseWithDays)
            ?? health.StartInterval;
        health.StartPeriod = cli.Parse("--health-start-period", DurationSyntax.ParseWithDays) ?? health.StartPeriod;
        health.Timeout = cli.Parse("--health-timeout", DurationSyntax.ParseWithDays) ?? health.Timeout;
        health.Retries = (int)Math.Min(cli.Count("--health-retries") ?? (ulong)health.Retries, int.MaxValue);
    }
}
