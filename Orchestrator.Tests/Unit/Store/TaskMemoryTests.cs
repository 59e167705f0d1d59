using System.Buffers;
using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Tests.Unit.Store;

public sealed class TaskMemoryTests
{
    [Test]
    public void The_new_tasks_of_a_log_entry_share_one_status()
    {
        var plane = new ControlPlane();
        var command = Creating(plane.AddService("web", 0), "pending").ToCommand();
        var state = StateStore.After(plane.State, RecordSerializer.Deserialize<Transaction>(command), out _)!;
        Assert.That(state.Task(new("t0"))!.Status, Is.SameAs(state.Task(new("t9"))!.Status));
    }

    [Test]
    public void Reading_a_status_keeps_the_shared_empty_fields()
    {
        // Records compare their arrays by reference.
        var status = new TaskStatus { State = TaskState.Running };
        Assert.That(RecordSerializer.Deserialize<TaskStatus>(RecordSerializer.Serialize(status)) == status);
    }

    [Test]
    public void A_command_of_several_chunks_has_the_same_bytes([Values(0, 3000, 40_000)] int messageLength)
    {
        var transaction = Creating(new ServiceId("web"), new string('x', messageLength));
        var expected = new ArrayBufferWriter<byte>();
        RecordSerializer.Serialize(expected, transaction);
        Assert.That(expected.WrittenSpan.SequenceEqual(RecordSerializer.Serialize(transaction)));
    }

    private static Transaction Creating(ServiceId service, string message) => Transaction.Of(
    [
        .. Enumerable.Range(0, 10).Select(number => Change.Create(new ServiceTask
        {
            Id = new($"t{number}"), ServiceId = service, Revision = 1, Status = new TaskStatus { Message = message },
        })),
    ]);
}
