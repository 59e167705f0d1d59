namespace Orchestrator.Contracts;

/// <summary>An event webhook, which receives cluster events.</summary>
/// <remarks>The names in this file are a released API. A "hook" is an event webhook, and a "service hook" is a deploy
/// webhook. "Place" and "Done" are cursors: positions in the stream of events, such as <c>48123-0</c>.</remarks>
public sealed record HookDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public ObjectVersionDto Version { get; set; } = new();

    public DateTimeOffset CreatedAt { get; set; }

    public HookSpecDto Spec { get; set; } = new();

    /// <summary>The event cursor: all events up to it have been processed.</summary>
    public string Done { get; set; } = "";

    /// <summary>Why the last delivery attempt failed; absent if no retry is pending.</summary>
    public string? Problem { get; set; }
}

public sealed record HookSpecDto
{
    public string? Name { get; set; }

    /// <summary><c>https://HOST/PATH</c>, <c>plugin://NAME</c>, or comma-separated nats:// or tls:// URLs.</summary>
    public string? Url { get; set; }

    /// <summary>Patterns such as <c>task.failed</c> or <c>service.*</c>. An event must match one.</summary>
    public IReadOnlyList<string>? Events { get; set; }

    /// <summary>Event filters such as <c>service=web</c>.</summary>
    public IReadOnlyList<string>? Filters { get; set; }

    /// <summary>Write-only. Generated if absent.</summary>
    public string? Secret { get; set; }

    /// <summary>Allows the URL to point to a manager itself or to a link-local address.</summary>
    public bool? AllowLocal { get; set; }

    /// <summary>The payload format: <c>cloudevents</c> (the default) or <c>slack</c>.</summary>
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

    /// <summary>The generated secret, shown only once. Absent if the client supplied one.</summary>
    public string? Secret { get; set; }
}

/// <summary>The delivery of one event to an event webhook, including its retries.</summary>
public sealed record HookDeliveryDto
{
    /// <summary>The event's cursor.</summary>
    public string Place { get; set; } = "";

    /// <summary>The event type, such as <c>task.failed</c>.</summary>
    public string Event { get; set; } = "";

    /// <summary>The name or ID of the object that the event is about.</summary>
    public string Subject { get; set; } = "";

    /// <summary><c>waiting</c> (pending), <c>delivered</c> or <c>given up</c> (failed permanently).</summary>
    public string State { get; set; } = "";

    public int Tries { get; set; }

    public DateTimeOffset LastTry { get; set; }

    public DateTimeOffset? NextTry { get; set; }

    /// <summary>The HTTP status code; absent if there was no response.</summary>
    public int? Status { get; set; }

    public string? Error { get; set; }
}

/// <summary>The outcome of a test message to an event webhook.</summary>
public sealed record HookTestDto
{
    /// <summary>The HTTP status code; absent if there was no HTTP response.</summary>
    public int? Status { get; set; }

    /// <summary>The first 512 bytes of the response; absent if it is empty.</summary>
    public string? Body { get; set; }

    /// <summary>Absent if the receiver has accepted the message.</summary>
    public string? Error { get; set; }
}

/// <summary>The webhook payload: a CloudEvent 1.0.</summary>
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

/// <summary>A deploy webhook. Any caller with its URL can deploy another version of the service's image.</summary>
public sealed record ServiceHookDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    [JsonPropertyName("ServiceID")]
    public string ServiceId { get; set; } = "";

    public string ServiceName { get; set; } = "";

    public DateTimeOffset CreatedAt { get; set; }

    /// <summary>Contains the secret. Only in the create response.</summary>
    public string? Path { get; set; }

    /// <summary>This manager's webhook listener, such as <c>https://host1:9324</c>; absent if it has none.</summary>
    public string? Address { get; set; }
}

/// <summary>The response to a call of a deploy webhook.</summary>
public sealed record ServiceHookAnswerDto
{
    public string Service { get; set; } = "";

    /// <summary>The service's image after the call.</summary>
    public string Image { get; set; } = "";

    /// <summary>False if the service already had this image.</summary>
    public bool Changed { get; set; }

    public string? Warning { get; set; }

    /// <summary>The one-shots that the service awaits; absent if there is none, or if nothing has changed.</summary>
    public IReadOnlyList<OneShotVerdictDto>? OneShots { get; set; }
}
