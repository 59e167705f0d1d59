using MessagePack;

namespace Orchestrator.Core.Model;

/// <summary>An address outside that is told of events, and how far it has been told.</summary>
[MessagePackObject]
public sealed record Hook : IStoreObject
{
    public const string PluginScheme = "plugin://";

    [Key(0)] public required HookId Id { get; init; }

    [Key(1)] public ObjectMeta Meta { get; init; } = new();

    [Key(2)] public required string Name { get; init; }

    /// <summary>People put tokens into addresses: never logged.</summary>
    [Key(3)] public required string Url { get; init; }

    /// <summary>One of them must fit, see <c>EventPattern</c>.</summary>
    [Key(4)] public ImmutableArray<string> Events { get; init; } = [];

    /// <summary><c>service=web</c>, as people filter events.</summary>
    [Key(5)] public ImmutableArray<string> Filters { get; init; } = [];

    /// <summary>What is sent is signed with it. A secret: never shown again, never logged.</summary>
    [Key(6)] public string Secret { get; init; } = "";

    /// <summary>The address may be the sending host itself, or on its link.</summary>
    [Key(7)] public bool AllowsLocal { get; init; }

    [Key(8)] public HookProgress Progress { get; init; } = new();

    [Key(9)] public HookTarget Target { get; init; }

    /// <summary>Null unless the target is NATS.</summary>
    [Key(10)] public NatsSettings? Nats { get; init; }

    /// <summary>The interval at which the leader calls the receiver; null for none.</summary>
    [Key(11)] public TimeSpan? Heartbeat { get; init; }

    /// <summary>Empty unless the target is a plugin.</summary>
    public string PluginName => Target == HookTarget.Plugin ? Url[PluginScheme.Length..] : "";

    public string Key => Id.Value;

    public string? UniqueName => Name;

    public IStoreObject WithMeta(ObjectMeta meta) => this with { Meta = meta };
}

public enum HookTarget
{
    /// <summary>Signed CloudEvents.</summary>
    Http = 0,
    Slack = 1,

    /// <summary>The URL is a comma-separated list of servers.</summary>
    Nats = 2,
    Plugin = 3,
}

/// <summary>At most one kind of credential is set. Credentials are never shown or logged.</summary>
[MessagePackObject]
public sealed record NatsSettings
{
    public const string DefaultSubject = "swarmnet";

    /// <summary>The prefix of <c>SUBJECT.task.failed</c>.</summary>
    [Key(0)] public string Subject { get; init; } = DefaultSubject;

    [Key(1)] public string Token { get; init; } = "";

    [Key(2)] public string User { get; init; } = "";

    [Key(3)] public string Password { get; init; } = "";

    /// <summary>The contents of a <c>.creds</c> file: a user's JWT and NKey seed.</summary>
    [Key(4)] public string Creds { get; init; } = "";

    /// <summary>PEM; empty for the CAs that the host trusts.</summary>
    [Key(5)] public string CaCertificate { get; init; } = "";
}

/// <summary>How far a hook is. Whoever leads next goes on from here.</summary>
[MessagePackObject]
public sealed record HookProgress
{
    /// <summary>Nothing up to here is left to do, but for what <see cref="Aside"/> names.</summary>
    [Key(0)] public EventPlace Done { get; init; } = EventPlace.Beginning;

    /// <summary>What comes next, when it was tried and has not got through.</summary>
    [Key(1)] public HookDelivery? Stuck { get; init; }

    /// <summary>
    /// Of each object that the others do not wait for any more: its first event that has not got through. Those behind
    /// it wait with it, up to <see cref="Done"/>.
    /// </summary>
    [Key(2)] public ImmutableArray<HookDelivery> Aside { get; init; } = [];

    /// <summary>What has come to an end, newest last; only some are kept.</summary>
    [Key(3)] public ImmutableArray<HookDelivery> Past { get; init; } = [];

    /// <summary>Events that somebody wants to have sent once more.</summary>
    [Key(4)] public ImmutableArray<EventPlace> Again { get; init; } = [];
}

/// <summary>What became of one event on its way to a hook's address.</summary>
[MessagePackObject]
public sealed record HookDelivery
{
    [Key(0)] public EventPlace Place { get; init; } = EventPlace.Beginning;

    /// <summary><c>task.failed</c></summary>
    [Key(1)] public string Event { get; init; } = "";

    /// <summary>Id of the object that it is about.</summary>
    [Key(2)] public string Subject { get; init; } = "";

    /// <summary>Of that object.</summary>
    [Key(3)] public string Name { get; init; } = "";

    [Key(4)] public HookOutcome Outcome { get; init; }

    [Key(5)] public int Tries { get; init; }

    [Key(6)] public DateTimeOffset FirstTry { get; init; }

    [Key(7)] public DateTimeOffset LastTry { get; init; }

    /// <summary>Null when there is none.</summary>
    [Key(8)] public DateTimeOffset? NextTry { get; init; }

    /// <summary>Of the last answer, by HTTP's numbers; 0: there was none.</summary>
    [Key(9)] public int Status { get; init; }

    /// <summary>Why the last try was in vain.</summary>
    [Key(10)] public string Error { get; init; } = "";
}

public enum HookOutcome
{
    /// <summary>It is tried again.</summary>
    Waiting = 0,
    Delivered = 1,
    GivenUp = 2,
}
