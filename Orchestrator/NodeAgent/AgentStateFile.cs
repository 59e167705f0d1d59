using MessagePack;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent;

/// <summary>
/// The file <c>assignments</c>. It holds registry credentials, so only its owner reads it. It saves time after a
/// crash and is not the truth: the managers send the whole set, and the runtime knows what runs.
/// </summary>
internal sealed partial class AgentStateFile(AgentContext agent, Func<AgentState> current)
{
    public const string Name = "assignments";

    /// <summary>Changes come in bursts, and a flush slows the disk for the runtime too; nobody waits.</summary>
    private static readonly TimeSpan Gathering = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly string _path = Path.Combine(agent.Options.DataDirectory, Name);
    private readonly Lock _saving = new();
    private readonly Signal _changed = new(agent.Clock);
    private readonly ILogger _log = agent.Loggers.For("Agents.AgentStateFile");

    public void Changed() => _changed.Set();

    /// <summary>What was saved last; nothing when there is none or it is damaged.</summary>
    public AgentState Load()
    {
        if (!File.Exists(_path))
            return new AgentState();
        try
        {
            return RecordSerializer.Deserialize<AgentState>(agent.Options.Seal.ReadFile(_path));
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            LogUnreadable(_path, e);
            return new AgentState();
        }
    }

    /// <summary>Saves whenever something has changed, and once more at the end.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            while (true)
            {
                await _changed.WaitAsync(ct);
                await Task.Delay(Gathering, agent.Clock, ct);
                if (!Save())
                {
                    await Task.Delay(RetryDelay, agent.Clock, ct);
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
    public bool Save()
    {
        try
        {
            lock (_saving)
                agent.Options.Seal.WriteFile(_path, RecordSerializer.Serialize(current()));
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            LogNotSaved(_path, e);
            return false;
        }
    }

    [LoggerMessage(Level = LogLevel.Warning,
        Message = "cannot read {Path}, ignoring it: the managers will send this node's assignments")]
    private partial void LogUnreadable(string path, Exception e);

    [LoggerMessage(Level = LogLevel.Warning, Message = "cannot write {Path}, retrying; tasks keep running")]
    private partial void LogNotSaved(string path, Exception e);
}

/// <summary>What the agent must know after it was killed, before any manager answers.</summary>
[MessagePackObject]
public sealed record AgentState
{
    [Key(0)] public ImmutableArray<TaskRecord> Tasks { get; init; } = [];

    /// <summary>Before any manager has said something it is as in most clusters.</summary>
    [Key(1)] public SessionSettings Session { get; init; } = new() { HeartbeatPeriod = Defaults.NewHeartbeatPeriod };
}
