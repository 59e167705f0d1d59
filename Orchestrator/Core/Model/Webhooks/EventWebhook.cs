namespace Orchestrator.Core.Model;

[MessagePackObject]
public sealed record EventWebhook : StoreObject
{
    public const string PluginScheme = "plugin://";

    [Key(0)] public required HookId Id { get; init; }

    [Key(2)] public required string Name { get; init; }

    /// <summary>Never logged, because URLs often contain tokens.</summary>
    [Key(3)] public required string Url { get; init; }

    /// <summary>An event must match one of these patterns; see <c>EventPattern</c>.</summary>
    [Key(4)] public ImmutableArray<string> Events { get; init; } = [];

    /// <summary>Event filters such as <c>service=web</c>.</summary>
    [Key(5)] public ImmutableArray<string> Filters { get; init; } = [];

    /// <summary>The key that signs payloads. A secret: never shown again, never logged.</summary>
    [Key(6)] public string Secret { get; init; } = "";

    /// <summary>The URL may point to the sending host itself or to a link-local address.</summary>
    [Key(7)] public bool AllowsLocal { get; init; }

    [Key(8)] public WebhookProgress Progress { get; init; } = new();

    [Key(9)] public WebhookTarget Target { get; init; }

    /// <summary>Null unless the target is NATS.</summary>
    [Key(10)] public NatsSettings? Nats { get; init; }

    /// <summary>The interval at which the leader calls the receiver; null for none.</summary>
    [Key(11)] public TimeSpan? Heartbeat { get; init; }

    /// <summary>Empty unless the target is a plugin.</summary>
    public string PluginName => Target == WebhookTarget.Plugin ? Url[PluginScheme.Length..] : "";

    public override string Key => Id.Value;

    public override string? UniqueName => Name;
}

public enum WebhookTarget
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

[MessagePackObject]
public sealed record WebhookProgress
{
    /// <summary>All events up to this cursor are processed, except the <see cref="Deferred"/> ones.</summary>
    [Key(0)] public EventCursor Cursor { get; init; } = EventCursor.Start;

    /// <summary>The delivery that blocks the queue because an attempt has failed; otherwise null.</summary>
    [Key(1)] public WebhookDelivery? Blocking { get; init; }

    /// <summary>
    /// The first undelivered event of each object that no longer blocks other objects. The object's later events, up
    /// to <see cref="Cursor"/>, are deferred with it.
    /// </summary>
    [Key(2)] public ImmutableArray<WebhookDelivery> Deferred { get; init; } = [];

    /// <summary>The most recent finished deliveries, newest last.</summary>
    [Key(3)] public ImmutableArray<WebhookDelivery> History { get; init; } = [];

    [Key(4)] public ImmutableArray<EventCursor> Redeliveries { get; init; } = [];
}

[MessagePackObject]
public sealed record WebhookDelivery
{
    [Key(0)] public EventCursor Cursor { get; init; } = EventCursor.Start;

    /// <summary>The event type, such as <c>task.failed</c>.</summary>
    [Key(1)] public string Event { get; init; } = "";

    /// <summary>The ID of the event's object.</summary>
    [Key(2)] public string Subject { get; init; } = "";

    [Key(3)] public string Name { get; init; } = "";

    [Key(4)] public WebhookOutcome Outcome { get; init; }

    [Key(5)] public int Attempts { get; init; }

    [Key(6)] public DateTimeOffset FirstAttempt { get; init; }

    [Key(7)] public DateTimeOffset LastAttempt { get; init; }

    /// <summary>Null if no retry is scheduled.</summary>
    [Key(8)] public DateTimeOffset? NextAttempt { get; init; }

    /// <summary>The HTTP status of the last response; 0 if there was none.</summary>
    [Key(9)] public int Status { get; init; }

    [Key(10)] public string Error { get; init; } = "";
}

public enum WebhookOutcome
{
    /// <summary>The delivery will be retried.</summary>
    Waiting = 0,
    Delivered = 1,
    GivenUp = 2,
}
