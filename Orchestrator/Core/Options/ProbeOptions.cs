using Orchestrator.Core.Model;
using Orchestrator.Core.Names;

namespace Orchestrator.Core.Options;

/// <summary>Kubernetes' three probes, and the role probe, which only a database's primary passes.</summary>
internal enum ProbePurpose
{
    Readiness,
    Liveness,
    Startup,
    Role,
}

/// <summary>The options of one probe: labels <c>swarmnet.NAME.SETTING</c>, and flags <c>--NAME-SETTING</c>.</summary>
public sealed class ProbeOptions
{
    private const int MaxRetries = 1000;

    private static readonly TimeSpan MinPeriod = TimeSpan.FromMilliseconds(100);

    private readonly ProbePurpose _purpose;
    private readonly string _name;
    private readonly ServiceOption<TimeSpan> _interval;
    private readonly ServiceOption<TimeSpan> _timeout;
    private readonly ServiceOption<TimeSpan> _startPeriod;
    private readonly ServiceOption<int> _retries;
    private readonly ServiceOption<TimeSpan> _initialDelay;
    private readonly ServiceOption<ImmutableArray<string>> _headers;
    private readonly ServiceOption<bool> _followsRedirects;
    private readonly ServiceOption<int>? _successes;

    /// <param name="name">the probe's name in labels and flags. Help texts use its purpose instead</param>
    internal ProbeOptions(ProbePurpose purpose, string name, string onFailure, string startPeriod)
    {
        (_purpose, _name) = (purpose, name);
        var probe = $"{purpose.ToString().ToLowerInvariant()} probe";
        var isRole = purpose == ProbePurpose.Role;
        Prefix = $"{LabelNames.Prefix}{name}.";
        Targets =
        [
            Declare("cmd", ProbeSyntax.Command, null,
                $"Shell command of the {probe}; a task that fails the probe is {onFailure}"),
            Declare("http", ProbeSyntax.Http, null, $"Port and path of an HTTP {probe}, such as :8080/healthz"),
            Declare("tcp", ProbeSyntax.Tcp, null, $"Port of a TCP {probe}"),
            Declare("exec", ProbeSyntax.Exec, null,
                $"Program and arguments of the {probe} as a JSON array; runs without a shell"),
            Declare("grpc", ProbeSyntax.Grpc, null,
                $"Port and optional service of a gRPC {probe}, such as 9090 or 9090/orders"),
        ];
        var period = OptionTypes.Duration();
        _interval = Declare("interval", period, isRole ? "1s" : "10s", $"Interval between {probe}s");
        _timeout = Declare("timeout", period, "5s", $"Timeout of each {probe}");
        _startPeriod = Declare("start-period", period, startPeriod,
            $"Time after a task starts during which {probe} failures are not counted");
        _retries = Declare("retries", OptionTypes.Count(1, MaxRetries), isRole ? "1" : "3",
            $"Consecutive {probe} failures before the task is {onFailure}");
        _initialDelay = Declare("initial-delay", period, "0s", $"Time after a task starts before its first {probe}");
        _headers = Declare("http-headers", ProbeSyntax.Headers, null,
            $"Request header of an HTTP {probe} as 'Name: value', or a JSON array of headers");
        _followsRedirects = Declare("http-follow-redirects", OptionTypes.Switch, "false",
            $"Follow redirects to the same host in an HTTP {probe}");
        All = [.. Targets, _interval, _timeout, _startPeriod, _retries, _initialDelay, _headers, _followsRedirects];
        if (isRole)
            All = All.Remove(_startPeriod); // a failed role probe is normal, so it needs no grace period
        if (purpose == ProbePurpose.Readiness)
        {
            _successes = Declare("successes", OptionTypes.Count(1, MaxRetries), "1",
                $"Consecutive {probe} successes before the task is ready");
            All = All.Add(_successes);
        }
    }

    public static ImmutableArray<ProbeOptions> Kinds =>
        [ServiceOptions.Readiness, ServiceOptions.Liveness, ServiceOptions.Startup, ServiceOptions.Primary];

    public string Prefix { get; }

    /// <summary>Mutually exclusive, in the order of <see cref="ProbeKind"/>.</summary>
    public ImmutableArray<ServiceOption<string?>> Targets { get; }

    public ServiceOption Http => Targets[(int)ProbeKind.Http];

    public ImmutableArray<ServiceOption> HttpSettings => [_headers, _followsRedirects];

    public ImmutableArray<ServiceOption> All { get; }

    public static bool IsProbeLabel(string label) => ServiceOptions.Readiness.HasLabel(label)
        || ServiceOptions.Liveness.HasLabel(label) || ServiceOptions.Startup.HasLabel(label)
        || ServiceOptions.Primary.HasLabel(label);

    /// <summary>A container with these options is not ready until a probe has succeeded.</summary>
    public static bool DelaysReadiness(IReadOnlyDictionary<string, string> labels) =>
        ServiceOptions.Readiness.Read(labels) is not null || ServiceOptions.Startup.Read(labels) is not null;

    public bool HasLabel(string label) => label.StartsWith(Prefix, StringComparison.Ordinal);

    /// <returns>null if the service does not have this probe</returns>
    public TaskProbe? Read(IReadOnlyDictionary<string, string> labels)
    {
        for (var index = 0; index < Targets.Length; index++)
            if (Targets[index].Read(labels) is { } target)
                return new TaskProbe((ProbeKind)index, target, new HealthCheck
                {
                    Interval = _interval.Read(labels),
                    Timeout = _timeout.Read(labels),
                    StartPeriod = _startPeriod.Read(labels),
                    Retries = _retries.Read(labels),
                })
                {
                    Headers = _headers.Read(labels),
                    FollowsRedirects = _followsRedirects.Read(labels),
                    InitialDelay = _initialDelay.Read(labels),
                    Successes = _successes?.Read(labels) ?? 1,
                };
        return null;
    }

    private ServiceOption<T> Declare<T>(string setting, OptionType<T> type, string? defaultText, string help) =>
        new(Prefix + setting, type, defaultText)
        {
            Flag = $"--{_name}-{setting}",
            Help = help,
            ReplacesTasks = true,
            Conflict = Conflict,
        };

    private string? Conflict(ServiceSpec spec)
    {
        if (_purpose == ProbePurpose.Role && spec.Mode.IsJob)
            return $"labels {Prefix}*: a role probe requires mode replicated or global";
        var labels = All.Select(option => option.Label).ToArray();
        if (spec.Labels.Keys.Where(HasLabel).Except(labels).FirstOrDefault() is { } unknown)
            return $"label {unknown}: unknown probe setting: expected one of "
                + string.Join(", ", labels.Select(label => label[Prefix.Length..]));
        // Checked here instead of when parsing, because a shorter period in a stored spec must still apply.
        foreach (var period in new[] { _interval, _timeout })
            if (period.Read(spec.Labels) < MinPeriod)
                return $"label {period.Label}: must be at least {MinPeriod.TotalMilliseconds}ms";
        return Targets.Where(target => target.IsSet(spec)).ToArray() switch
        {
            [] => $"labels {Prefix}*: the probe has no target: set one of "
                + string.Join(", ", Targets.Select(target => target.Label)),
            [var first, var second, ..] => $"labels {first.Label} and {second.Label} are mutually exclusive",
            _ when !Http.IsSet(spec) && HttpSettings.FirstOrDefault(option => option.IsSet(spec)) is { } setting =>
                $"label {setting.Label}: requires {Http.Label}",
            _ => null,
        };
    }
}
