using System.IO.Pipelines;

namespace Orchestrator.Manager.Sessions;

internal sealed record DuplexStreams(PipeReader Input, Stream Output);
