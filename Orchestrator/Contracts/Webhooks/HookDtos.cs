using System.Text.Json.Serialization;
using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace Orchestrator.Contracts;

/// <summary>An address outside that is told of events.</summary>
public sealed record HookDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public ObjectVersionDto Version { get; set; } = new();

    public DateTimeOffset CreatedAt { get; set; }

    public HookSpecDto Spec { get; set; } = new();

    /// <summary>Place of the last event that nothing is left to do for.</summary>
    public string Done { get; set; } = "";

    /// <summary>Why the last try was in vain; absent when nothing waits to be tried again.</summary>
    public string? Problem { get; set; }
}

public sealed record HookSpecDto
{
    public string? Name { get; set; }

    /// <summary>
    /// <c>https://HOST/PATH</c>, <c>plugin://NAME</c>, or comma-separated <c>nats://</c> or <c>tls://</c> servers.
    /// </summary>
    public string? Url { get; set; }

    /// <summary><c>task.failed</c>, <c>service.*</c>: one must fit.</summary>
    public IReadOnlyList<string>? Events { get; set; }

    /// <summary><c>service=web</c>, as events are filtered.</summary>
    public IReadOnlyList<string>? Filters { get; set; }

    /// <summary>Sent only, and never shown; absent: one is made.</summary>
    public string? Secret { get; set; }

    /// <summary>The address may be a manager itself, or on its link.</summary>
    public bool? AllowLocal { get; set; }

    /// <summary><c>cloudevents</c> (the default) or <c>slack</c>.</summary>
    public string? Payload { get; set; }

    public HookNatsDto? Nats { get; set; }

    /// <summary>In nanoseconds: the interval at which the leader calls the URL. Such a webhook has no events.</summary>
    public long? Heartbeat { get; set; }
}

/// <summary>Responses never contain the token, the password or the creds file.</summary>
public sealed record HookNatsDto
{
    /// <summary>Events are published to <c>SUBJECT.TYPE.ACTION</c>. Default: <c>swarmnet</c>.</summary>
    public string? Subject { get; set; }

    public string? Token { get; set; }

    public string? User { get; set; }

    public string? Password { get; set; }

    /// <summary>The contents of a <c>.creds</c> file.</summary>
    public string? Creds { get; set; }

    /// <summary>The CAs to trust instead of the host's, in PEM.</summary>
    public string? CaCertificate { get; set; }

    /// <summary>In responses: <c>none</c>, <c>token</c>, <c>password</c> or <c>creds</c>.</summary>
    public string? Authentication { get; set; }
}

public sealed record HookCreateResponseDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    /// <summary>That was made; absent when the client sent its own. It is not shown again.</summary>
    public string? Secret { get; set; }
}

/// <summary>One event on its way to a hook's address.</summary>
public sealed record HookDeliveryDto
{
    public string Place { get; set; } = "";

    /// <summary><c>task.failed</c></summary>
    public string Event { get; set; } = "";

    /// <summary>Name of the object, or its id.</summary>
    public string Subject { get; set; } = "";

    /// <summary><c>waiting</c>, <c>delivered</c> or <c>given up</c>.</summary>
    public string State { get; set; } = "";

    [JsonIgnore(Condition = Never)]
    public int Tries { get; set; }

    public DateTimeOffset LastTry { get; set; }

    public DateTimeOffset? NextTry { get; set; }

    /// <summary>Of HTTP; absent: no answer came.</summary>
    public int? Status { get; set; }

    public string? Error { get; set; }
}

/// <summary>What is sent: a CloudEvent 1.0.</summary>
public sealed record CloudEventDto
{
    [JsonPropertyName("specversion")]
    public string SpecVersion { get; set; } = "1.0";

    [JsonPropertyName("id")]
    public string Id { get; set; } = "";

    [JsonPropertyName("source")]
    public string Source { get; set; } = "";

    [JsonPropertyName("type")]
    public string Type { get; set; } = "";

    [JsonPropertyName("subject")]
    public string Subject { get; set; } = "";

    [JsonPropertyName("time")]
    public DateTimeOffset Time { get; set; }

    [JsonPropertyName("datacontenttype")]
    public string DataContentType { get; set; } = "application/json";

    [JsonPropertyName("data")]
    public EventDto Data { get; set; } = new();
}

/// <summary>Whoever knows its address may give a service another version of its image.</summary>
public sealed record ServiceHookDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    [JsonPropertyName("ServiceID")]
    public string ServiceId { get; set; } = "";

    public string ServiceName { get; set; } = "";

    public DateTimeOffset CreatedAt { get; set; }

    /// <summary>With the secret: shown once, when it is made.</summary>
    public string? Path { get; set; }

    /// <summary>Where the manager that was asked serves hooks, <c>https://host1:9324</c>; absent: nowhere.</summary>
    public string? Address { get; set; }
}

/// <summary>What a call of a service's hook has done.</summary>
public sealed record ServiceHookAnswerDto
{
    public string Service { get; set; } = "";

    /// <summary>That the service has now.</summary>
    public string Image { get; set; } = "";

    /// <summary>False: it had this image before.</summary>
    [JsonIgnore(Condition = Never)]
    public bool Changed { get; set; }

    public string? Warning { get; set; }
}
