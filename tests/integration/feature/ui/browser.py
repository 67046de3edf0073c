"""Drives the page at /ui in Chromium. Its tests are skipped without Debian's chromium-driver and python3-selenium."""

import json
import os
import shutil
import unittest

from harness.cluster import wait_for
from harness.pki import client_files
from harness.rpc import Rpc

try:
    from selenium import webdriver
    from selenium.webdriver.chrome.service import Service
except ImportError:
    webdriver = None

MARKUP = "</script><img src=x onerror=document.title=1>"


def start_browser(home=None):
    """`home` has the client certificates."""
    options = webdriver.ChromeOptions()
    options.accept_insecure_certs = True  # It does not know the tests' CA.
    for flag in ("headless", "disable-gpu", "disable-quic", "no-first-run", "disable-background-networking", "disable-sync",
                 "disable-component-update", "no-proxy-server",
                 "host-resolver-rules=MAP rebound.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                 *(["no-sandbox"] if os.geteuid() == 0 else [])):
        options.add_argument(f"--{flag}")
    choose_any = {"https://127.0.0.1:*,*": {"setting": {"filters": [{}]}}}
    options.add_experimental_option("prefs", {"profile.content_settings.exceptions.auto_select_certificate": choose_any})
    environment = {**os.environ, "HOME": str(home)} if home else None
    return webdriver.Chrome(service=Service(shutil.which("chromedriver"), env=environment), options=options)


@unittest.skipUnless(webdriver and shutil.which("chromedriver"), "needs chromium-driver and python3-selenium")
class PageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.browser = start_browser()
        cls.addClassCleanup(cls.browser.quit)

    def open(self, cluster):
        self.cluster = self.enterContext(cluster)
        node = cluster.nodes[0]
        self.origin = f"{node.scheme}://{node.client}/"
        self.browser.set_window_size(1280, 900)
        self.browser.get(self.origin)
        return Rpc(node.client, files=client_files(cluster))

    def tearDown(self):
        requested = self.browser.execute_script("return performance.getEntriesByType('resource').map((each) => each.name)")
        self.assertEqual([url for url in requested if not url.startswith(self.origin)], [])
        self.assertEqual([line for line in self.browser.get_log("browser") if line["source"] in ("javascript", "security")], [])

    def texts(self, selector):
        return self.browser.execute_script("return [...document.querySelectorAll(arguments[0])]"
                                           ".filter((each) => each.checkVisibility()).map((each) => each.textContent)", selector)

    def expect(self, selector, wanted):
        """`wanted` is the list of all texts, or a part of one."""
        def shown():
            texts = self.texts(selector)
            return texts == wanted if isinstance(wanted, list) else any(wanted in text for text in texts)
        wait_for(shown, lambda: f"{wanted} in {selector}, but got {self.texts(selector)}")

    def click(self, selector, text=""):
        script = """const found = [...document.querySelectorAll(arguments[0])]
                      .find((each) => each.checkVisibility() && each.textContent.includes(arguments[1]));
                    found?.click();
                    return Boolean(found);"""
        wait_for(lambda: self.browser.execute_script(script, selector, text),
                 lambda: f"{text} in {selector}, but got {self.texts(selector)}")

    def submit(self, **fields):
        for name, text in fields.items():
            self.expect(f"#{name}", "")
            field = self.browser.find_element("id", name)
            field.clear()
            field.send_keys(text)
        field.send_keys("\n")

    def map_in_page(self, function, inputs):
        script = f"return Promise.all(JSON.parse(arguments[0]).map({function})).then(JSON.stringify)"
        return json.loads(self.browser.execute_script(script, json.dumps(inputs)))

    def go(self, fragment):
        self.browser.get(f"{self.origin}ui#{fragment}")
