using System.IO.Pipelines;

namespace Orchestrator.Manager.Sessions;

/// <summary>Both directions of one HTTP/2 stream.</summary>
internal sealed record DuplexStreams(PipeReader Input, Stream Output);
