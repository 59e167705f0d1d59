using MessagePack;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent;

/// <summary>The file <c>assignments</c>. It holds registry credentials, so only its owner can read it.</summary>
/// <remarks>Only a cache for recovery: the managers send the complete set, and the runtime knows what runs.</remarks>
internal sealed partial class AgentStateFile(AgentContext agent, Func<AgentState> current)
{
    public const string Name = "assignments";

    /// <summary>Changes come in bursts, and a flush also slows the runtime's disk. No caller waits for it.</summary>
    private static readonly TimeSpan Debounce = TimeSpan.FromSeconds(1);

    private readonly string _path = Path.Combine(agent.Options.DataDirectory, Name);
    private readonly Lock _saving = new();
    private readonly Signal _changed = new(agent.Clock);
    private readonly ILogger _log = agent.Loggers.For("Agents.AgentStateFile");

    public void Changed() => _changed.Set();

    public AgentState Load()
    {
        if (!File.Exists(_path))
            return new AgentState();
        try
        {
            return RecordSerializer.Deserialize<AgentState>(agent.Options.Encryption.ReadFile(_path));
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            LogUnreadable(_path, e);
            return new AgentState();
        }
    }

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            while (true)
            {
                await _changed.WaitAsync(ct);
                await Task.Delay(Debounce, agent.Clock, ct);
                if (!Save())
                {
                    await Task.Delay(TimeSpan.FromSeconds(5), agent.Clock, ct);
                    _changed.Set();
                }
            }
        }
        finally
        {
            Save();
        }
    }

    /// <returns>false after a failure, which is logged</returns>
    public bool Save() => FileErrors.Try(Write, e => LogNotSaved(_path, e));

    private void Write()
    {
        lock (_saving)
            agent.Options.Encryption.WriteFile(_path, RecordSerializer.Serialize(current()));
    }

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "cannot read {Path}, ignoring it: the managers will send this node's assignments")]
    private partial void LogUnreadable(string path, Exception e);

    [LoggerMessage(Level = LogLevel.Warning, Message = "cannot write {Path}, retrying; tasks keep running")]
    private partial void LogNotSaved(string path, Exception e);
}

/// <summary>The state that a restarted agent needs before it reaches a manager.</summary>
[MessagePackObject]
public sealed record AgentState
{
    [Key(0)] public ImmutableArray<TaskRecord> Tasks { get; init; } = [];

    /// <summary>Holds the defaults until a manager sends settings.</summary>
    [Key(1)] public SessionSettings Session { get; init; } = new() { HeartbeatPeriod = Defaults.NewHeartbeatPeriod };
}
