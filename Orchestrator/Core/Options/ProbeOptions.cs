using Orchestrator.Core.Model;
using Orchestrator.Core.Names;

namespace Orchestrator.Core.Options;

/// <summary>The options of a Kubernetes-style probe, or of a role probe, which finds a database's primary.</summary>
public sealed class ProbeOptions
{
    private const int MaxRetries = 1000;

    private static readonly TimeSpan MinPeriod = TimeSpan.FromMilliseconds(100);

    private readonly ServiceOption<TimeSpan> _interval;
    private readonly ServiceOption<TimeSpan> _timeout;
    private readonly ServiceOption<TimeSpan> _startPeriod;
    private readonly ServiceOption<int> _retries;
    private readonly ServiceOption<TimeSpan> _initialDelay;
    private readonly ServiceOption<ImmutableArray<string>> _headers;
    private readonly ServiceOption<bool> _followsRedirects;
    private readonly ServiceOption<int>? _successes;

    /// <param name="name">the probe's name in labels and flags</param>
    /// <param name="kind">the probe's name in help texts</param>
    internal ProbeOptions(string name, string kind, string onFailure, string startPeriod)
    {
        var isRole = name == "primary";
        var minVersion = name == "startup" ? Formats.Pods : Formats.Lifecycle; // Formats are cluster feature versions
        Prefix = $"{LabelNames.Prefix}{name}.";
        Targets =
        [
            Declare("cmd", ProbeSyntax.Command, null, minVersion,
                $"Shell command of the {kind} probe; a task that fails the probe is {onFailure}"),
            Declare("http", ProbeSyntax.Http, null, minVersion,
                $"Port and path of an HTTP {kind} probe, such as :8080/healthz"),
            Declare("tcp", ProbeSyntax.Tcp, null, minVersion, $"Port of a TCP {kind} probe"),
            Declare("exec", ProbeSyntax.Exec, null, Formats.Pods,
                $"Program and arguments of the {kind} probe as a JSON array; runs without a shell"),
            Declare("grpc", ProbeSyntax.Grpc, null, Formats.Pods,
                $"Port and optional service of a gRPC {kind} probe, such as 9090 or 9090/orders"),
        ];
        var period = OptionTypes.Duration();
        _interval = Declare("interval", period, isRole ? "1s" : "10s", minVersion, $"Interval between {kind} probes");
        _timeout = Declare("timeout", period, "5s", minVersion, $"Timeout of each {kind} probe");
        _startPeriod = Declare("start-period", period, startPeriod, minVersion,
            $"Time after a task starts during which {kind} probe failures are not counted");
        _retries = Declare("retries", OptionTypes.Count(1, MaxRetries), isRole ? "1" : "3", minVersion,
            $"Consecutive {kind} probe failures before the task is {onFailure}");
        _initialDelay = Declare("initial-delay", period, "0s", Formats.Pods,
            $"Time after a task starts before its first {kind} probe");
        _headers = Declare("http-headers", ProbeSyntax.Headers, null, Formats.Pods,
            $"Request header of an HTTP {kind} probe as 'Name: value', or a JSON array of headers");
        _followsRedirects = Declare("http-follow-redirects", OptionTypes.Switch, "false", Formats.Pods,
            $"Follow redirects to the same host in an HTTP {kind} probe");
        All = [.. Targets, _interval, _timeout, _startPeriod, _retries, _initialDelay, _headers, _followsRedirects];
        if (isRole)
            All = All.Remove(_startPeriod); // a failed role probe is normal, so it needs no grace period
        if (name == "ready")
        {
            _successes = Declare("successes", OptionTypes.Count(1, MaxRetries), "1", Formats.Pods,
                $"Consecutive {kind} probe successes before the task is ready");
            All = All.Add(_successes);
        }

        ServiceOption<T> Declare<T>(string setting, OptionType<T> type, string? defaultText, int since, string help) =>
            new(Prefix + setting, type, defaultText)
            {
                Flag = $"--{name}-{setting}",
                Help = help,
                ReplacesTasks = true,
                RequiredFormat = isRole ? Formats.DataSafety : since,
                RequiredCapability = isRole ? AgentCapabilities.RoleProbes : CapabilityOf(since),
                RequiredNetworkCapability = isRole ? AgentCapabilities.RoleProbes : AgentCapabilities.None,
                Conflict = Conflict,
            };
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

    private static AgentCapabilities CapabilityOf(int since) =>
        since == Formats.Lifecycle ? AgentCapabilities.ProbesAndFencing : AgentCapabilities.Pods;

    private string? Conflict(ServiceSpec spec)
    {
        if (this == ServiceOptions.Primary && spec.Mode.IsJob)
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
