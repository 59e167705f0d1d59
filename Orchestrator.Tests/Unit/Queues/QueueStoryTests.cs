using System.Text;
using Orchestrator.Control.Queues;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Queues;

/// <summary>
/// The stories in <c>Testdata/queues</c>. <c>REWRITE=1</c> rewrites their output.
/// <list type="bullet">
/// <item><c>node NAME …</c>, <c>queue NAME …</c>, <c>service QUEUE NAME REPLICAS …</c>, <c>update NAME …</c>: see <see cref="QueueRig"/></item>
/// <item><c>scale NAME REPLICAS</c>, <c>remove NAME</c>, <c>finish NAME COUNT</c> (the oldest tasks of a job)</item>
/// <item><c>stops slow|fast</c>, <c>stop NAME COUNT</c> (of the tasks that are stopping), <c>leader</c> (a new one), <c>reset</c></item>
/// <item><c>place</c>, <c>wait SECONDS</c>: print the preemptions, and the services that changed; <c>queues</c></item>
/// </list>
/// </summary>
public sealed class QueueStoryTests
{
    private const string Folder = "queues";

    public static IEnumerable<string> Names => Stories.Names(Folder);

    [TestCaseSource(nameof(Names))]
    public void A_story_goes_as_it_is_written(string name) => Stories.Check(Folder, name, text =>
    {
        var story = new QueueStory();
        return StoryWords.Play(text, story.Output, story.Do);
    });

    private sealed class QueueStory
    {
        private readonly Dictionary<string, string> _printed = [];
        private QueueRig _rig = null!;

        public QueueStory() => Reset();

        public StringBuilder Output { get; } = new();

        public void Do(string[] words)
        {
            var settings = string.Join(' ', words.Where(word => word.Contains('=')));
            switch (words)
            {
                case ["node", var name, ..]: _rig.SetNode(name, settings); break;
                case ["queue", var name, ..]: _rig.SetQueue(name, settings); break;
                case ["service", var queue, var name, var count, ..]: _rig.AddService(queue, name, int.Parse(count), settings); break;
                case ["update", var name, ..]: _rig.Update(Id(name), settings); break;
                case ["scale", var name, var count]: _rig.Plane.Scale(Id(name), int.Parse(count)); break;
                case ["remove", var name]: _rig.Plane.Apply(Change.Delete(_rig.State.Service(Id(name))!)); break;
                case ["finish", var name, var count]: End(name, int.Parse(count), TaskState.Complete); break;
                case ["stop", var name, var count]: End(name, int.Parse(count), TaskState.Shutdown); break;
                case ["stops", var speed]: _rig.DelaysStops = speed == "slow"; break;
                case ["leader"]: _rig.ChangeLeader(); break;
                case ["reset"]: Reset(); break;
                case ["place"]: _rig.Settle(); PrintServices(); break;
                case ["wait", var seconds]: _rig.Wait(TimeSpan.FromSeconds(int.Parse(seconds))); PrintServices(); break;
                case ["queues"]: PrintQueues(); break;
                default: throw new FormatException($"no such command: {string.Join(' ', words)}");
            }
        }

        private static ServiceId Id(string name) => new($"id-{name}");

        private void Reset()
        {
            _printed.Clear();
            _rig = new QueueRig { Scheduled = PrintPreemptions };
        }

        private void End(string name, int count, TaskState state)
        {
            foreach (var task in _rig.State.TasksOf(Id(name)).Values
                .Where(task => task.Status.State == TaskState.Running && task.Desired >= state).OrderBy(task => task.Slot).Take(count))
                _rig.Plane.Report(task, state);
        }

        private void PrintPreemptions(StateSnapshot before, StateSnapshot after)
        {
            foreach (var task in after.Tasks.Values.Where(task => task.Eviction != before.Task(task.Id)?.Eviction).OrderBy(after.NameOf))
                Output.Append($"  a task of {after.SpecOf(task).Name} leaves {task.NodeId}: {task.Eviction!.Reason}\n");
        }

        private void PrintServices()
        {
            foreach (var service in _rig.State.Services.Values)
            {
                var tasks = _rig.Plane.Wanted(service.Id).Where(task => !task.Status.State.IsTerminal()).ToArray();
                var placed = tasks.Where(task => task.NodeId is not null)
                    .CountBy(task => $"on {task.NodeId}{(task.Revision > 1 ? $" at revision {task.Revision}" : "")}").OrderBy(count => count.Key);
                var waiting = tasks.Where(task => task.NodeId is null).CountBy(task => task.Status.Error.Split("; retried")[0]).OrderBy(count => count.Key);
                var text = $"  {service.Spec.Name}: {string.Join(", ", placed.Select(count => $"{count.Value} {count.Key}").DefaultIfEmpty("none placed"))}\n"
                    + string.Concat(waiting.Select(count => $"    {count.Value} waiting: {count.Key}\n"));
                if (_printed.GetValueOrDefault(service.Key) != text)
                    Output.Append(_printed[service.Key] = text);
            }
        }

        private void PrintQueues()
        {
            foreach (var queue in QueueReport.Of(_rig.State).Where(queue => queue.Name != Namespaces.Default || queue.DominantShare > 0))
                Output.Append($"  {queue.Name}: share {queue.DominantShare:0.##}, fair {queue.FairShare:0.##}, allocated/guaranteed "
                    + string.Join(' ', queue.Resources.Select(one => $"{one.Name}={InUnits(one.Name, one.Allocated)}/{InUnits(one.Name, one.Guaranteed)}")) + "\n");

            static double InUnits(string resource, long amount) =>
                Math.Round(amount / (double)(resource switch { "cpu" => ControlPlane.Core, "memory" => ControlPlane.MiB, _ => 1 }), 2);
        }
    }
}
