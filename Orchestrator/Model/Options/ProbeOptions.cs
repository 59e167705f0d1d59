using System.Globalization;
using Orchestrator.Model.Words;

namespace Orchestrator.Model.Options;

/// <summary>The options of a readiness or liveness probe: one of three targets, and the timing.</summary>
public sealed class ProbeOptions
{
    private const int MaxRetries = 1000;

    private static readonly TimeSpan MinPeriod = TimeSpan.FromMilliseconds(100);

    private readonly ServiceOption<TimeSpan> _interval;
    private readonly ServiceOption<TimeSpan> _timeout;
    private readonly ServiceOption<TimeSpan> _startPeriod;
    private readonly ServiceOption<int> _retries;

    /// <param name="name">in labels and flags</param>
    /// <param name="kind">in help</param>
    internal ProbeOptions(string name, string kind, string onFailure, string startPeriod)
    {
        Prefix = $"{LabelNames.Prefix}{name}.";
        Targets =
        [
            Declare("cmd", Target("command", CommandOf, "a shell command"), null,
                $"Shell command of the {kind} probe; a task that fails the probe is {onFailure}"),
            Declare("http", Target("address", text => AddressOf(text.Trim()),
                    "a port and path of the task, such as :8080/healthz or https://localhost:8443/healthz"), null,
                $"Port and path of an HTTP {kind} probe, such as :8080/healthz"),
            Declare("tcp", Target("port", text => PortOf(text.Trim().TrimStart(':')), "a port such as 5432"), null,
                $"Port of a TCP {kind} probe"),
        ];
        var period = OptionTypes.Duration();
        _interval = Declare("interval", period, "10s", $"Interval between {kind} probes");
        _timeout = Declare("timeout", period, "5s", $"Timeout of each {kind} probe");
        _startPeriod = Declare("start-period", period, startPeriod,
            $"Time after a task starts during which {kind} probe failures are not counted");
        _retries = Declare("retries", OptionTypes.Count(1, MaxRetries), "3",
            $"Consecutive {kind} probe failures before the task is {onFailure}");
        All = [.. Targets, _interval, _timeout, _startPeriod, _retries];

        ServiceOption<T> Declare<T>(string setting, OptionType<T> type, string? defaultText, string help) =>
            new(Prefix + setting, type, defaultText)
            {
                Flag = $"--{name}-{setting}",
                Help = help,
                ReplacesTasks = true,
                RequiredFormat = 8,
                RequiredAbility = AgentAbilities.ProbesAndFencing,
                Conflict = Conflict,
            };
    }

    public string Prefix { get; }

    /// <summary>Mutually exclusive, in the order of <see cref="ProbeWay"/>.</summary>
    public ImmutableArray<ServiceOption<string?>> Targets { get; }

    public ImmutableArray<ServiceOption> All { get; }

    public static bool IsProbeLabel(string label) =>
        ServiceOptions.Readiness.Owns(label) || ServiceOptions.Liveness.Owns(label);

    public bool Owns(string label) => label.StartsWith(Prefix, StringComparison.Ordinal);

    /// <returns>null if the service does not have this probe</returns>
    public TaskProbe? Read(IReadOnlyDictionary<string, string> labels)
    {
        for (var way = 0; way < Targets.Length; way++)
            if (Targets[way].Read(labels) is { } target)
                return new TaskProbe((ProbeWay)way, target, new HealthCheck
                {
                    Interval = _interval.Read(labels),
                    Timeout = _timeout.Read(labels),
                    StartPeriod = _startPeriod.Read(labels),
                    Retries = _retries.Read(labels),
                });
        return null;
    }

    private string? Conflict(ServiceSpec spec)
    {
        var labels = All.Select(option => option.Label).ToArray();
        if (spec.Labels.Keys.Where(Owns).Except(labels).FirstOrDefault() is { } unknown)
            return $"label {unknown}: unknown probe setting: expected one of "
                + string.Join(", ", labels.Select(label => label[Prefix.Length..]));
        // Not part of the type, because a shorter period in a stored spec still applies.
        foreach (var period in new[] { _interval, _timeout })
            if (period.Read(spec.Labels) < MinPeriod)
                return $"label {period.Label}: must be at least {MinPeriod.TotalMilliseconds}ms";
        return Targets.Where(target => target.IsSet(spec)).ToArray() switch
        {
            [] => $"labels {Prefix}*: the probe has no target: set one of "
                + string.Join(", ", Targets.Select(target => target.Label)),
            [var first, var second, ..] => $"labels {first.Label} and {second.Label} are mutually exclusive",
            _ => null,
        };
    }

    private static OptionType<string?> Target(string name, Func<string, string?> parse, string expected) =>
        new(name, text => parse(text) is { } target ? new(target) : new(null, expected));

    private static string? CommandOf(string text) =>
        text.Trim().Length > 0 && !text.Contains('\0', StringComparison.Ordinal) ? text : null;

    private static string? PortOf(string text) =>
        ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0
            ? text
            : null;

    /// <summary>Accepts <c>8080/x</c>, <c>:8080/x</c>, <c>/x</c>, <c>localhost:8080/x</c> or a full URL.</summary>
    private static string? AddressOf(string text)
    {
        var end = text.IndexOfAny(['/', '?']);
        var beginsWithPort = PortOf(end < 0 ? text : text[..end]) is not null;
        var whole = text.Contains("://", StringComparison.Ordinal) ? text
            : beginsWithPort ? $"http://localhost:{text}"
            : text.Length > 0 && text[0] is ':' or '/' ? $"http://localhost{text}"
            : $"http://{text}";
        return Uri.TryCreate(whole, UriKind.Absolute, out var address)
            && (address.Scheme == Uri.UriSchemeHttp || address.Scheme == Uri.UriSchemeHttps)
            && (address.IsLoopback || address.Host == "0.0.0.0") && address.Port > 0 && address.UserInfo.Length == 0
            ? $"{address.Scheme}://localhost:{address.Port}{address.PathAndQuery}"
            : null;
    }
}
