using MessagePack;

namespace Orchestrator.Model;

[MessagePackObject]
public sealed record ImageStreamRequest : StreamRequest;
