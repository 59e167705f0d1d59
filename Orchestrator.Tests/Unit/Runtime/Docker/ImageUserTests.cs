using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

internal sealed class ImageUserTests
{
    [TestCase("7:50", "app", true, "7:50")]
    [TestCase("-:50", "", false, "0:50")]
    [TestCase("-:50", "app:staff", false, "app:50")]
    [TestCase("-:50", "1000", true, "1000:50")]
    [TestCase("", "1000:0", true, "1000:0")]
    [TestCase("1000", "root", true, "1000")]
    public void The_image_supplies_a_missing_user(string user, string ofImage, bool isNonRoot, string expected) =>
        Assert.That(Resolve(user, ofImage, isNonRoot), Is.EqualTo(expected));

    [TestCase("", "", "would run as root")]
    [TestCase("-:50", "", "would run as root")]
    [TestCase("", "00:50", "would run as root")]
    [TestCase("", "app", "user app is not numeric")]
    [TestCase("4294967296", "1000", "is not numeric")]
    [TestCase("-0", "1000", "is not numeric")]
    public void A_user_who_may_be_root_is_refused(string user, string ofImage, string problem) =>
        Assert.That(() => Resolve(user, ofImage, isNonRoot: true), Throws.TypeOf<RuntimeException>().With.Message.Contains(problem));

    [Test]
    public void A_secret_may_be_the_first_argument_only_of_an_entrypoint()
    {
        var task = RuntimeTasks.Task("t", new() { Image = "a", Args = ["x"], Labels = StringMap.Empty.Add(HiddenValues.Label, "args:0") });
        Assert.That(ImageUser.Resolve(task, new Engine.ImageInspectResponse { Config = new() { Entrypoint = ["run"] } }), Is.Empty);
        Assert.That(() => ImageUser.Resolve(task, new Engine.ImageInspectResponse()), Throws.TypeOf<RuntimeException>());
    }

    private static string Resolve(string user, string ofImage, bool isNonRoot)
    {
        var task = RuntimeTasks.Task("t", new() { Image = "a", User = user }) with { Privileges = new() { RunAsNonRoot = isNonRoot } };
        Assert.That(ImageUser.IsNeeded(task));
        return ImageUser.Resolve(task, new Engine.ImageInspectResponse { Config = new() { User = ofImage } });
    }
}
