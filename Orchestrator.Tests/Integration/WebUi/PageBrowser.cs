using System.Collections.Concurrent;
using Microsoft.Playwright;

namespace Orchestrator.Tests.Integration.WebUi;

/// <summary>
/// The browser that <c>SWARMNET_TEST_BROWSER</c> names, or the machine's Chromium. Its headless shell is preferred,
/// because it needs half the CPU time.
/// </summary>
internal sealed class PageBrowser : IAsyncDisposable
{
    /// <summary>In milliseconds. Generous, because other tests may load the machine.</summary>
    private const float TimeoutMs = 60_000;

    private readonly IPlaywright _driver;
    private readonly IBrowser _browser;
    private readonly ConcurrentQueue<string> _errors = new();
    private readonly ConcurrentQueue<string> _failedRequests = new();

    private PageBrowser(IPlaywright driver, IBrowser browser) => (_driver, _browser) = (driver, browser);

    /// <param name="lab">the browser then runs on its client, and accepts any certificate</param>
    public static async Task<PageBrowser> StartAsync(Lab? lab = null)
    {
        var name = Environment.GetEnvironmentVariable("SWARMNET_TEST_BROWSER") is { Length: > 0 } named ? named
            : Programs.Find("chromium-headless-shell") ?? "chromium";
        var program = Programs.Find(name);
        if (program is null)
            Assert.Ignore($"needs {name}");
        if (lab is not null)
        {
            var script = $"#!/bin/sh\nexec {string.Join(' ', lab.Command)} client {program} \"$@\"\n";
            await File.WriteAllTextAsync(program = Path.Combine(lab.Directory, "browser"), script);
            File.SetUnixFileMode(program, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        }
        var driver = await Playwright.CreateAsync();
        Assertions.SetDefaultExpectTimeout(TimeoutMs);
        return new PageBrowser(driver, await driver.Chromium.LaunchAsync(new BrowserTypeLaunchOptions
        {
            ExecutablePath = program, Args = lab is null ? [] : ["--ignore-certificate-errors", "--no-proxy-server"],
        }));
    }

    /// <summary>Opens the URL that <c>swarmnet ui</c> prints, in a fresh browser context.</summary>
    /// <param name="arguments">arguments for that command</param>
    public async Task<IPage> OpenAsync(DaemonProcess daemon, params string[] arguments) =>
        await OpenAsync((await daemon.SwarmnetAsync(["ui", "--no-open", .. arguments])).Succeeded());

    public async Task<IPage> OpenAsync(string address)
    {
        var context = await _browser.NewContextAsync(new BrowserNewContextOptions
        {
            ViewportSize = new ViewportSize { Width = 1400, Height = 900 },
        });
        context.SetDefaultTimeout(TimeoutMs);
        var page = await context.NewPageAsync();
        page.PageError += (_, error) => _errors.Enqueue(error);
        page.RequestFailed += (_, request) => _failedRequests.Enqueue($"{request.Url}: {request.Failure}");
        page.Console += (_, message) =>
        {
            if (message.Text.Contains("Content Security Policy"))
                _errors.Enqueue(message.Text);
        };
        await page.GotoAsync(address);
        return page;
    }

    /// <summary>Asserts that the page fits a phone. Saves light and dark screenshots at both widths if <c>SWARMNET_TEST_SCREENSHOTS</c> names a folder.</summary>
    public static async Task CheckWidthsAsync(IPage page, string name)
    {
        foreach (var (width, height) in new[] { (390, 844), (1400, 900) })
        {
            await page.SetViewportSizeAsync(width, height);
            Assert.That(await page.EvaluateAsync<int>("document.documentElement.scrollWidth"), Is.LessThanOrEqualTo(width), name);
            if (Environment.GetEnvironmentVariable("SWARMNET_TEST_SCREENSHOTS") is not { Length: > 0 } folder)
                continue;
            foreach (var scheme in (ColorScheme[])[ColorScheme.Dark, ColorScheme.Light])
            {
                await page.EmulateMediaAsync(new() { ColorScheme = scheme });
                await page.ScreenshotAsync(new() { Path = Path.Combine(folder, $"{name}-{width}-{scheme}.png"), FullPage = true });
            }
        }
    }

    /// <summary>Closes the pages and asserts that none had an error. Saves screenshots if the test failed.</summary>
    public async Task CloseAllAsync()
    {
        var test = TestContext.CurrentContext;
        foreach (var context in _browser.Contexts)
        {
            if (test.Result.Outcome.Status == NUnit.Framework.Interfaces.TestStatus.Failed)
                foreach (var page in context.Pages)
                {
                    var picture = Path.Combine(test.WorkDirectory, $"{test.Test.Name}.png");
                    await page.ScreenshotAsync(new PageScreenshotOptions { Path = picture });
                    TestContext.AddTestAttachment(picture);
                }
            await context.CloseAsync();
        }
        while (_failedRequests.TryDequeue(out var request))
            await TestContext.Out.WriteLineAsync($"failed request: {request}");
        string[] errors = [.. _errors];
        _errors.Clear();
        Assert.That(errors, Is.Empty);
    }

    public async ValueTask DisposeAsync()
    {
        await _browser.DisposeAsync();
        _driver.Dispose();
    }
}
