using Orchestrator.Core.Serialization;

namespace Orchestrator.Core.Model;

public readonly record struct ClusterId(string Value) : IStringId<ClusterId>
{
    public static ClusterId From(string value) => new(value);

    public override string ToString() => Value;
}

public readonly record struct NodeId(string Value) : IStringId<NodeId>
{
    public static NodeId From(string value) => new(value);

    public override string ToString() => Value;
}

public readonly record struct ServiceId(string Value) : IStringId<ServiceId>
{
    public static ServiceId From(string value) => new(value);

    public override string ToString() => Value;
}

public readonly record struct NetworkId(string Value) : IStringId<NetworkId>
{
    public static NetworkId From(string value) => new(value);

    public override string ToString() => Value;
}

/// <summary>The ID of a secret or config.</summary>
public readonly record struct FileId(string Value) : IStringId<FileId>
{
    public static FileId From(string value) => new(value);

    public override string ToString() => Value;
}

/// <summary>The ID of an event webhook or a deploy webhook.</summary>
public readonly record struct HookId(string Value) : IStringId<HookId>
{
    public static HookId From(string value) => new(value);

    public override string ToString() => Value;
}

public readonly record struct TaskId(string Value) : IStringId<TaskId>
{
    public static TaskId From(string value) => new(value);

    public override string ToString() => Value;
}
