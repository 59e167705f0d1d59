using MessagePack;

namespace Orchestrator.Model;

[MessagePackObject]
public sealed record ExecStreamRequest : StreamRequest;

[MessagePackObject]
public sealed record CopyStreamRequest : StreamRequest;

[MessagePackObject]
public sealed record PortStreamRequest : StreamRequest;
