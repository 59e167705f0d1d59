using System.Buffers;
using System.Security.Cryptography;

namespace Orchestrator.Tests.Unit.Simulation;

public sealed class DeterminismTests
{
    /// <summary>
    /// Computed in another process, with other hash seeds and start-up order. The state must be identical anyway.
    /// Update this value after an intended change to the format or to the controllers' decisions.
    /// </summary>
    private const string Fingerprint = "0814cd98811cd72f809b218acfd92a9777745d5b32541740c047daa8dae0aa67";

    [Test]
    public void The_same_events_give_the_same_log_and_snapshot_in_every_process()
    {
        var plane = new ControlPlane(seed: 42);
        foreach (var name in new[] { "a", "b", "c" })
            plane.AddNode(name);
        var ids = Enumerable.Range(0, 5).Select(i => plane.AddService($"s{i}", i + 1)).ToArray();
        plane.Converge();
        plane.SetNodeState("b", NodeState.Down);
        plane.Converge();
        plane.Scale(ids[4], 1);
        plane.Report(plane.Running(ids[2])[0], TaskState.Failed, "task: non-zero exit (1)");
        plane.Converge();
        var output = new ArrayBufferWriter<byte>();
        plane.Store.CaptureSnapshot()(output);
        foreach (var command in plane.Log)
            output.Write(command);
        Assert.That(Convert.ToHexStringLower(SHA256.HashData(output.WrittenSpan)), Is.EqualTo(Fingerprint));
    }
}
