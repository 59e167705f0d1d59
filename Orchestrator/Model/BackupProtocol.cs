using MessagePack;

namespace Orchestrator.Model;

[MessagePackObject]
public sealed record ResticStreamRequest : StreamRequest;
